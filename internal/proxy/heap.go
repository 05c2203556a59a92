package proxy

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// heapTarget is the memory within which the garbage collector keeps the process, as long as its data fits.
const heapTarget = 256 << 20

// LimitHeap bounds the process's garbage until ctx ends, whatever GOGC is. It does nothing if GOMEMLIMIT is set.
//
// The limit rises with the memory in use, because the collector would run constantly once large responses or many
// connections exceeded a fixed one.
func LimitHeap(ctx context.Context) {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	previous := debug.SetMemoryLimit(heapTarget)
	defer debug.SetMemoryLimit(previous)
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
			metrics.Read(samples)
			used := float64(samples[0].Value.Uint64() + samples[1].Value.Uint64())
			debug.SetMemoryLimit(max(heapTarget, int64(1.4*used)))
		}
	}
}
