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
	"strings"
	"sync"
)

// marks maps a goroutine's ID to a []any of the values that Mark has attached to it, innermost first.
var marks sync.Map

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
	handler()
}

// ListMarks returns the values of type T that Mark has attached to the current goroutine, innermost first.
func ListMarks[T any]() (found []T) {
	// ReadID is slow, so avoid it. Most goroutines are not inside Mark, and one that is may be the only one with marks.
	stored, isSole := any(nil), false
	marks.Range(func(_, values any) bool {
		stored, isSole = values, stored == nil
		return isSole
	})
	if stored == nil {
		return nil
	}
	if isFound, isCertain := findMark(); !isFound && isCertain {
		return nil
	} else if !isSole || !isCertain {
		stored, _ = marks.Load(ReadID())
	}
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

// findMark looks for Mark on the calling goroutine's stack. The answer is uncertain if the stack is too deep, or if the
// runtime is running deferred calls: after a panic or Goexit, Mark stays on the stack once it has removed its value.
func findMark() (isFound, isCertain bool) {
	var callers [128]uintptr
	count, entry := runtime.Callers(2, callers[:]), reflect.ValueOf(Mark).Pointer()
	depth := slices.IndexFunc(callers[:count], func(caller uintptr) bool {
		isNear := caller > entry && caller <= entry+maxMarkSize // This spares most callers the slower look-up.
		return isNear && runtime.FuncForPC(caller-1).Entry() == entry
	})
	isRuntime := func(caller uintptr) bool { return strings.HasPrefix(runtime.FuncForPC(caller-1).Name(), "runtime.") }
	return depth >= 0, count < len(callers) && !slices.ContainsFunc(callers[:max(depth, 0)], isRuntime)
}
