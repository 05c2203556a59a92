package proxy

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

// docs/reference/proxy.md states the bound that follows from these sizes, which are in bytes.
const (
	// smallBody is the size up to which an uncompressed body never competes for memory with larger ones.
	smallBody = 16 << 10
	// ordinaryBody is the size up to which a body may also use spareBodies, which no larger body can take.
	ordinaryBody = 256 << 10
	spareBodies  = 16 << 20
	// smallWork and largeWork are the memory for fingerprinting small bodies and all other bodies.
	smallWork = 8 << 20
	largeWork = 80 << 20
	// replayWork is the memory for decompressing stored responses. Those that exceed shortReplay use streamWork.
	replayWork = 32 << 20
	streamWork = 56 << 20
	// slowDownloads is the least memory for responses that their clients have not read yet.
	slowDownloads = 64 << 20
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
	bodies, streams       *pool
	downloads             *downloads
	small, large, replays budget
	// queued counts the requests that wait for room in bodies. Each waits for at most bodyWait, which is long because
	// a body is held until the upstream has responded.
	queued   atomic.Int64
	bodyWait time.Duration
}

func newMemory(config Config) memory {
	request, answer := config.Defaults.RequestLimit, config.Defaults.AnswerLimit
	for _, route := range config.Routes {
		request, answer = max(request, route.RequestLimit), max(answer, route.AnswerLimit)
	}
	return memory{
		bodies:    &pool{free: max(config.BufferLimit, 4*request), spare: spareBodies},
		streams:   &pool{free: streamWork},
		downloads: &downloads{limit: max(slowDownloads, config.BufferLimit, 4*answer), grace: time.Second},
		bodyWait:  30 * time.Second,
		small:     newBudget(smallWork), large: newBudget(largeWork), replays: newBudget(replayWork),
	}
}

// budget is an amount of memory for which requests queue in turn. It is only for work that never waits for a client.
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
