// Package load sends calls, and records their latencies in HDR histograms.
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
	// Clients is how many calls are under way at once. Each client makes its next call as soon as it has a response.
	Clients int
	// For is the duration of one slice, which is one uninterrupted measurement of the operation.
	For time.Duration
	// Work returns the CPU time used so far. If it is nil, CPU time is not measured.
	Work func() Work
}

// Work is the CPU time that calls have used.
type Work struct {
	// Database is PostgreSQL's CPU time. Server is the handlers' CPU time if they run in a separate process. Own is the
	// CPU time of this process, which runs the clients and any in-process servers.
	Database, Server, Own time.Duration
}

// Since returns the CPU time used between an earlier reading and w.
func (w Work) Since(before Work) Work {
	return Work{w.Database - before.Database, w.Server - before.Server, w.Own - before.Own}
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
	latencies, start := NewRecorder(), time.Now()
	var begun atomic.Bool // A slice has at least one call, however busy the machine.
	var running sync.WaitGroup
	for client := range p.Clients {
		running.Go(func() {
			for ctx.Err() == nil && (!begun.Swap(true) || time.Since(start) < p.For) {
				sent := time.Now()
				if err := op.Call(ctx, client, op.calls.Add(1)); err != nil {
					cancel(err)
					return
				}
				latencies.Record(time.Since(sent))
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

// Interleave compares operations. Each repetition measures every operation once, so that other activity on the machine
// affects them all alike. Every second repetition runs in reverse order, in case the machine gradually gets faster or
// slower. An uncounted warm-up repetition comes first. The sample of operation o and repetition r is at index [o][r].
func Interleave(ctx context.Context, plan Plan, repetitions int, ops ...*Op) ([][]Sample, error) {
	samples := make([][]Sample, len(ops))
	for repetition := -1; repetition < repetitions; repetition++ {
		slice := plan
		if repetition < 0 {
			slice.For /= 2
		}
		for i := range ops {
			if repetition&1 == 1 {
				i = len(ops) - 1 - i
			}
			sample, err := Run(ctx, slice, ops[i])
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
