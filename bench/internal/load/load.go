// Package load sends calls at a set rate, or as fast as possible, and records their latencies in HDR histograms.
//
// With a rate, the load is open-loop: calls start on a schedule that does not wait for slow responses, and latency is
// measured from the scheduled start. The result therefore includes the delay of the calls that queue behind a stalled
// server.
package load

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"golang.org/x/sync/errgroup"
)

// The range of the histograms, in nanoseconds, and their precision.
const (
	lowest  = int64(time.Microsecond)
	highest = int64(time.Minute)
	digits  = 3
)

// Call makes one call, and returns an error if the response is wrong or missing. client is the client's index,
// starting at 0; calls with the same index never overlap. number counts the operation's calls across all clients,
// starting at 1.
type Call func(ctx context.Context, client int, number int64) error

// Op is an operation to measure.
type Op struct {
	Name string
	Call Call
	// calls counts the operation's calls. It is not reset between measurements.
	calls atomic.Int64
}

// NewOp makes an Op.
func NewOp(name string, call Call) *Op { return &Op{Name: name, Call: call} }

// Calls is how many calls have been made, measured or not.
func (o *Op) Calls() int64 { return o.calls.Load() }

// Plan says how an operation is called.
type Plan struct {
	// Clients is how many calls may be under way at once.
	Clients int
	// Rate is how many calls start per second. If it is zero, each client makes its next call as soon as it has a
	// response.
	Rate float64
	// For is the duration of one slice, which is one uninterrupted measurement of the operation.
	For time.Duration
	// Seed seeds the random start times of the calls. It matters only if Rate is set.
	Seed int
	// Work returns the CPU time used so far. If it is nil, CPU time is not measured.
	Work func() Work
	// Sleep waits until a call's start time. If it is nil, the package's Sleep is used. Tests with a fake clock replace
	// it.
	Sleep func(until time.Time)
}

// Work is the CPU time that calls have used.
type Work struct {
	// Database is PostgreSQL's CPU time, and Waited is how long PostgreSQL was runnable but had no core. Server is the
	// handlers' CPU time if they run in a separate process. Own is the CPU time of this process, which runs the clients
	// and any in-process servers.
	Database, Waited, Server, Own time.Duration
}

// Since returns the CPU time used between an earlier reading and w.
func (w Work) Since(before Work) Work {
	return Work{
		w.Database - before.Database, w.Waited - before.Waited, w.Server - before.Server, w.Own - before.Own,
	}
}

// Sample is the result of one slice (see Plan.For).
type Sample struct {
	Histogram *hdrhistogram.Histogram
	Elapsed   time.Duration
	Work      Work
}

// Rate returns the number of completed calls per second.
func (s Sample) Rate() float64 { return float64(s.Histogram.TotalCount()) / s.Elapsed.Seconds() }

// NewHistogram makes an empty histogram of latencies in nanoseconds, 1 µs to
// 1 minute.
func NewHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(lowest, highest, digits) }

// Run measures one slice of an operation. It ends at the first failed call with
// that call's error, since a wrong answer makes the whole measurement worthless.
func Run(ctx context.Context, plan Plan, op *Op) (Sample, error) {
	if plan.Sleep == nil {
		plan.Sleep = Sleep
	}
	if plan.Work == nil {
		plan.Work = func() Work { return Work{} }
	}
	before := plan.Work()
	sample, err := plan.runClients(ctx, op)
	if err != nil {
		return Sample{}, fmt.Errorf("%s: %w", op.Name, err)
	}
	sample.Work = plan.Work().Since(before)
	return sample, nil
}

// Warm makes each client run a number of unmeasured calls.
func (o *Op) Warm(ctx context.Context, clients, callsEach int) error {
	var warming errgroup.Group
	for client := range clients {
		warming.Go(func() error {
			for range callsEach {
				if err := o.Call(ctx, client, o.calls.Add(1)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return warming.Wait()
}

func (p Plan) runClients(ctx context.Context, op *Op) (Sample, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	latencies, next, start := NewRecorder(), p.schedule(), time.Now()
	var running sync.WaitGroup
	for client := range p.Clients {
		running.Go(func() {
			if err := p.serve(ctx, start, next, op, client, latencies); err != nil {
				cancel(err)
			}
		})
	}
	running.Wait()
	return Sample{Histogram: latencies.histogram, Elapsed: time.Since(start)}, context.Cause(ctx)
}

// Recorder collects latencies from several goroutines.
type Recorder struct {
	mu        sync.Mutex
	histogram *hdrhistogram.Histogram
}

// NewRecorder returns an empty Recorder.
func NewRecorder() *Recorder { return &Recorder{histogram: NewHistogram()} }

// Record adds a latency, clamped to the histogram's range.
func (r *Recorder) Record(latency time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.histogram.RecordValue(min(max(int64(latency), lowest), highest)) // fails only out of range
}

// Millis returns a percentile (0 to 100) in milliseconds, or 0 without latencies.
func (r *Recorder) Millis(percentile float64) float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.histogram.TotalCount() == 0 {
		return 0
	}
	return float64(r.histogram.ValueAtQuantile(percentile)) / 1e6
}

// serve runs one client, which makes the next scheduled call until none is left.
func (p Plan) serve(
	ctx context.Context, start time.Time, next func() (time.Duration, bool), op *Op, client int, latencies *Recorder,
) error {
	for ctx.Err() == nil {
		offset, ok := next()
		if !ok {
			break
		}
		intended := time.Now()
		if offset >= 0 {
			intended = start.Add(offset)
			p.Sleep(intended)
		}
		if err := op.Call(ctx, client, op.calls.Add(1)); err != nil {
			// If another client failed first, this error is dropped, because Run keeps only the first cause.
			return err
		}
		latencies.Record(time.Since(intended))
	}
	return nil
}

// schedule returns a function that gives the start time of the next call, as an offset from the start of the slice. An
// offset of -1 means immediately. The function returns false when the slice is over.
func (p Plan) schedule() func() (time.Duration, bool) {
	if p.Rate <= 0 {
		start := time.Now()
		var begun atomic.Bool // a slice has at least one call, however busy the machine
		return func() (time.Duration, bool) { return -1, !begun.Swap(true) || time.Since(start) < p.For }
	}
	arrivals := Arrivals(p.Rate, p.For, p.Seed)
	var taken atomic.Int64
	return func() (time.Duration, bool) {
		i := int(taken.Add(1)) - 1
		if i >= len(arrivals) {
			return 0, false
		}
		return arrivals[i], true
	}
}

// Arrivals returns the start times of independent calls at a rate (a Poisson process). Equal arguments give equal
// times, so that compared operations get the same load. The result has at least one entry.
func Arrivals(rate float64, length time.Duration, seed int) []time.Duration {
	random := rand.New(rand.NewPCG(math.Float64bits(rate), uint64(seed))) //nolint:gosec // has to repeat
	var arrivals []time.Duration
	for at := 0.0; ; {
		at += random.ExpFloat64() / rate
		offset := time.Duration(at * float64(time.Second))
		if offset >= length && len(arrivals) > 0 {
			return arrivals
		}
		arrivals = append(arrivals, offset)
	}
}

// Interleave compares operations under one or more plans. Each repetition measures every operation once under each
// plan, so that other activity on the machine affects them all alike. Every second repetition runs in reverse order, in
// case the machine gradually gets faster or slower. An uncounted warm-up repetition comes first.
// The sample of plan p, operation o and repetition r is at index [p*len(ops)+o][r].
func Interleave(ctx context.Context, plans []Plan, repetitions int, ops ...*Op) ([][]Sample, error) {
	samples := make([][]Sample, len(plans)*len(ops))
	for repetition := -1; repetition < repetitions; repetition++ {
		for i := range samples {
			if repetition&1 == 1 {
				i = len(samples) - 1 - i
			}
			plan := plans[i/len(ops)]
			plan.Seed = repetition
			if repetition < 0 {
				plan.For /= 2
			}
			sample, err := Run(ctx, plan, ops[i%len(ops)])
			if err != nil {
				return nil, err
			}
			if repetition >= 0 {
				samples[i] = append(samples[i], sample)
			}
		}
	}
	return samples, nil
}
