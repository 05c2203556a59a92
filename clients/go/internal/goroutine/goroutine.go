// Package goroutine records which handlers are running on a goroutine, and identifies goroutines by their IDs.
package goroutine

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
)

var (
	// marks maps a goroutine's ID to a []any of the values that Mark has attached to it, innermost first.
	marks     sync.Map
	markCount atomic.Int64
)

// Unsupported is nil if ReadID works with this version of Go.
var Unsupported = CheckTrace(debug.Stack())

// CheckTrace returns an error unless a stack trace begins as ReadID expects. Go does not promise that format.
func CheckTrace(trace []byte) error {
	if regexp.MustCompile(`^goroutine \d+ `).Match(trace) {
		return nil
	}
	return fmt.Errorf("transactions do not support %s: its stack traces lack the goroutine's ID", runtime.Version())
}

// ReadID returns the current goroutine's ID, from the header of a stack trace, "goroutine 7 [running]:". IDs are never
// reused. It is slow, because the runtime formats the whole trace.
func ReadID() string {
	trace := make([]byte, 64)
	return string(bytes.Fields(trace[:runtime.Stack(trace, false)])[1])
}

// Mark calls the handler, and attaches the value to the current goroutine as a "mark" until the handler returns.
// ListMarks returns those values.
//
//go:noinline
func Mark(value any, handler func()) {
	id := ReadID()
	if outer, ok := marks.Swap(id, []any{value}); ok {
		marks.Store(id, append([]any{value}, outer.([]any)...))
		defer marks.Store(id, outer)
	} else {
		defer marks.Delete(id)
	}
	markCount.Add(1)
	defer markCount.Add(-1)
	handler()
}

// ListMarks returns the values of type T that Mark has attached to the current goroutine, innermost first.
func ListMarks[T any]() (found []T) {
	// ReadID is slow, and most goroutines are not inside Mark, so try two cheaper checks first.
	if markCount.Load() == 0 {
		return nil
	}
	if isFound, isComplete := findMark(); !isFound && isComplete {
		return nil
	}
	stored, _ := marks.Load(ReadID())
	values, _ := stored.([]any)
	for _, value := range values {
		if mark, ok := value.(T); ok {
			found = append(found, mark)
		}
	}
	return found
}

// maxMarkSize is far more than the size of Mark's machine code, in bytes.
const maxMarkSize = 1 << 16

// findMark looks for Mark on the calling goroutine's stack. The search is incomplete if the stack is too deep.
func findMark() (isFound, isComplete bool) {
	var callers [128]uintptr
	count, entry := runtime.Callers(2, callers[:]), reflect.ValueOf(Mark).Pointer()
	return slices.ContainsFunc(callers[:count], func(caller uintptr) bool {
		if caller < entry || caller > entry+maxMarkSize { // This spares most callers the slower look-up.
			return false
		}
		function := runtime.FuncForPC(caller - 1)
		return function != nil && function.Entry() == entry
	}), count < len(callers)
}
