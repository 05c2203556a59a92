package httpserver

import (
	"os"
	"runtime"
)

// heapReserve is the size of an allocation that counts as live memory but is never touched (a
// ballast). A server's own live heap is a few megabytes, so at a peak Go would otherwise collect it
// dozens of times a second. A higher GOGC would also multiply a large heap.
const heapReserve = 32 << 20

// reserveHeap makes garbage collection rarer until release is called, unless the operator tunes it.
func reserveHeap() (release func()) {
	var reserve []byte
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		reserve = make([]byte, heapReserve)
	}
	return func() { runtime.KeepAlive(reserve) }
}
