// Package goroutine tells a handler's goroutines apart.
package goroutine

import (
	"bytes"
	"runtime"
)

// ReadID reads the header of a stack trace, "goroutine 7 [running]:". IDs are never reused.
// It is slow, because the runtime formats the whole trace.
func ReadID() string {
	trace := make([]byte, 64)
	return string(bytes.Fields(trace[:runtime.Stack(trace, false)])[1])
}

// Mark calls a handler, and leaves a mark on the stack meanwhile.
//
//go:noinline
func Mark(handler func()) { handler() }

// mark is the return address that Mark leaves on the stack.
var mark = func() uintptr {
	var caller [1]uintptr
	Mark(func() { runtime.Callers(2, caller[:]) })
	return caller[0]
}()

// CountMarks returns how many handlers are running on this goroutine.
func CountMarks() (count int) {
	var callers [128]uintptr
	for skipped, read := 2, len(callers); read == len(callers); skipped += read {
		read = runtime.Callers(skipped, callers[:])
		for _, caller := range callers[:read] {
			if caller == mark {
				count++
			}
		}
	}
	return count
}
