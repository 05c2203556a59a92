// Package goroutine tells which handlers a goroutine is running, and tells a handler's goroutines apart.
//
// A goroutine's ID appears only in a formatted stack trace, which costs more than the rest of a request in this module.
// So a handler's goroutine is known by a mark: a number that is spelled by the return addresses on its stack.
package goroutine

import (
	"bytes"
	"runtime"
	"slices"
	"sync"
)

var (
	mu sync.Mutex
	// values has the value of each mark by its number, which is never 0. free lists the unused numbers.
	values = []any{nil}
	free   []int
)

// Mark calls a handler. Until that returns, ListMarks on the same goroutine includes value, which must be a pointer.
func Mark(value any, handler func()) {
	mu.Lock()
	if len(free) == 0 {
		free, values = append(free, len(values)), append(values, nil)
	}
	number := free[len(free)-1]
	free, values[number] = free[:len(free)-1], value
	mu.Unlock()
	defer func() {
		mu.Lock()
		defer mu.Unlock()
		free, values[number] = append(free, number), nil
	}()
	spell(number, handler)
}

// spell leaves one frame for each binary digit of a number, with the highest digit innermost.
func spell(number int, handler func()) {
	switch {
	case number == 1:
		spellHighest(handler)
	case number%2 == 0:
		spellZero(number/2, handler)
	default:
		spellOne(number/2, handler)
	}
}

//go:noinline
func spellHighest(handler func()) { handler() }

//go:noinline
func spellZero(rest int, handler func()) { spell(rest, handler) }

//go:noinline
func spellOne(rest int, handler func()) { spell(rest, handler) }

// These are the return addresses that the three functions leave on the stack.
var highest, zero, one = func() (_, _, _ uintptr) {
	var callers [5]uintptr // spellHighest, spell, spellZero, spell, spellOne
	spell(0b101, func() { runtime.Callers(2, callers[:]) })
	return callers[0], callers[2], callers[4]
}()

// ListMarks returns the marks of this goroutine that have the type T, innermost first.
func ListMarks[T any]() (marks []T) {
	mu.Lock()
	isIdle := len(free) == len(values)-1
	mu.Unlock()
	if isIdle {
		return nil
	}
	numbers := readNumbers()
	mu.Lock()
	defer mu.Unlock()
	for _, number := range numbers {
		if value, ok := values[number].(T); ok {
			marks = append(marks, value)
		}
	}
	return marks
}

func readNumbers() (numbers []int) {
	callers := make([]uintptr, 128)
	count := runtime.Callers(2, callers)
	for ; count == len(callers); count = runtime.Callers(2, callers) {
		callers = make([]uintptr, 4*count)
	}
	for _, caller := range callers[:count] {
		switch last := len(numbers) - 1; caller {
		case highest:
			numbers = append(numbers, 1)
		case zero:
			numbers[last] *= 2
		case one:
			numbers[last] = 2*numbers[last] + 1
		}
	}
	return numbers
}

// Identify returns a value for which IsCurrent is true on this goroutine alone, at least until its handlers have returned.
func Identify() any {
	if marks := ListMarks[any](); marks != nil {
		return marks[len(marks)-1]
	}
	return readID()
}

// IsCurrent reports whether a result of Identify stands for this goroutine.
func IsCurrent(identity any) bool {
	if id, ok := identity.(string); ok {
		return id == readID()
	}
	return slices.Contains(ListMarks[any](), identity)
}

// readID reads the header of a stack trace, "goroutine 7 [running]:". IDs are never reused.
func readID() string {
	trace := make([]byte, 64)
	return string(bytes.Fields(trace[:runtime.Stack(trace, false)])[1])
}
