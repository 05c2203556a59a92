package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

// primingCalls is the number of unmeasured calls before a round, which reopen any connection that was closed as idle.
// It is more than five, because PostgreSQL plans a prepared statement anew for its first five executions.
const primingCalls = 6

// Turns is a plan in which one client alternates between operations every few calls. A machine's speed changes within
// a fraction of a second, so only such short turns expose all operations to the same conditions.
type Turns struct {
	// A turn starts with Unmeasured calls, which refill the CPU's caches and absorb any work that the previous
	// operation does after its response. Measured calls follow.
	Unmeasured, Measured int
	// Pause is the wait before each measured call. It is not part of the latency.
	Pause time.Duration
	// For is the duration of a round, for each operation in it.
	For time.Duration
	// Sleep waits out a Pause. Tests with a fake clock need another function than the package's Sleep.
	Sleep func(until time.Time)
}

// RunRound returns a sample for each operation. All get the same number of turns, at least one, in an order that is
// shuffled for each pass. It ends at the first failed call.
func (t Turns) RunRound(ctx context.Context, random *rand.Rand, ops []*Op) ([]Sample, error) {
	samples := make([]Sample, len(ops))
	for i, op := range ops {
		samples[i].Histogram = NewHistogram()
		if err := op.Warm(ctx, 1, primingCalls); err != nil {
			return nil, fmt.Errorf("%s: %w", op.Name, err)
		}
	}
	end := time.Now().Add(t.For * time.Duration(len(ops)))
	for {
		for _, i := range random.Perm(len(ops)) {
			if err := t.takeTurn(ctx, ops[i], &samples[i]); err != nil {
				return nil, fmt.Errorf("%s: %w", ops[i].Name, err)
			}
		}
		if !time.Now().Before(end) {
			return samples, nil
		}
	}
}

func (t Turns) takeTurn(ctx context.Context, op *Op, sample *Sample) error {
	if err := op.Warm(ctx, 1, t.Unmeasured); err != nil {
		return err
	}
	latencies, start := Recorder{histogram: sample.Histogram}, time.Now()
	for range t.Measured {
		if t.Pause > 0 {
			t.Sleep(time.Now().Add(t.Pause))
		}
		sent := time.Now()
		if err := op.Call(ctx, 0, op.calls.Add(1)); err != nil {
			return err
		}
		latencies.Record(time.Since(sent))
	}
	sample.Elapsed += time.Since(start)
	return nil
}
