package proxy

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

// docs/proxy.md states the bound that follows from these sizes, which are in bytes.
const (
	// smallBody is the size up to which an uncompressed body never competes for memory with larger ones.
	smallBody = 16 << 10
	// smallWork and largeWork are the memory for fingerprinting small bodies and all other bodies.
	smallWork = 8 << 20
	largeWork = 80 << 20
	// replayWork is the memory for the decoders of stored responses.
	replayWork = 56 << 20
	// jsonGrowth is the most memory that one byte of JSON takes while it is parsed and written again.
	jsonGrowth = 32
)

// memoryWait bounds how long a request waits for a budget.
const memoryWait = 5 * time.Second

var errNoMemory = errors.New("other requests are using the memory for bodies")

// memory bounds what request bodies and decoders take, since anyone can send a body before the upstream has
// authenticated them.
type memory struct {
	// bodies counts what each buffered request body has beyond smallBody.
	bodies                *semaphore.Weighted
	small, large, replays budget
	// queued counts the requests that wait for room in bodies. Each waits for at most bodyWait, which is long because
	// a body is held until the upstream has responded.
	queued   atomic.Int64
	bodyWait time.Duration
}

func newMemory(config Config) memory {
	largest := config.Defaults.RequestLimit
	for _, route := range config.Routes {
		largest = max(largest, route.RequestLimit)
	}
	return memory{
		bodies: semaphore.NewWeighted(max(config.BufferLimit, 4*largest)), bodyWait: 30 * time.Second,
		small: newBudget(smallWork), large: newBudget(largeWork), replays: newBudget(replayWork),
	}
}

// budget is an amount of memory for which requests queue.
type budget struct {
	size int64
	free *semaphore.Weighted
}

func newBudget(size int64) budget { return budget{size, semaphore.NewWeighted(size)} }

// spend runs work when its cost fits into the budget. Work that costs more than the whole budget runs alone.
func (b budget) spend(ctx context.Context, cost int64, work func()) error {
	if cost = min(cost, b.size); cost > 0 && !b.free.TryAcquire(cost) {
		waiting, cancel := context.WithTimeout(ctx, memoryWait)
		defer cancel()
		if b.free.Acquire(waiting, cost) != nil {
			return errNoMemory
		}
	}
	defer b.free.Release(cost)
	work()
	return nil
}

// estimateDecoders returns the most memory that the decoders for a Content-Encoding take. That depends on their
// windows, and not on the size of the body.
func estimateDecoders(codings string) (cost int64) {
	for _, name := range strings.SplitN(codings, ",", maxCodings+1) {
		switch codingName(name) {
		case "br":
			cost += 28 << 20 // a window of 16 MiB, the half-sized one that it grew from, and tables
		case "zstd":
			cost += 18 << 20
		case "gzip", "deflate":
			cost += 128 << 10
		}
	}
	return cost
}
