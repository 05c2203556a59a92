// Package goroutine tells a handler's goroutines apart.
package goroutine

import (
	"bytes"
	"runtime"
)

// ReadID reads the header of a stack trace, "goroutine 7 [running]:". IDs are never reused.
func ReadID() string {
	trace := make([]byte, 64)
	return string(bytes.Fields(trace[:runtime.Stack(trace, false)])[1])
}
