package httpserver

import (
	"os"
	"runtime"
)

// heapReserve is the size of an unused allocation (a ballast) that makes garbage collection less frequent. Go collects
// whenever the heap has doubled. A server's live heap is only a few megabytes, so at peak traffic that would happen
// dozens of times a second. Raising GOGC would also help, but would multiply the memory use of a server whose heap is
// large.
const heapReserve = 32 << 20

// reserveHeap allocates the ballast and keeps it until release is called. It does nothing if GOGC or GOMEMLIMIT is
// set.
func reserveHeap() (release func()) {
	var reserve []byte
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		reserve = make([]byte, heapReserve)
	}
	return func() { runtime.KeepAlive(reserve) }
}
