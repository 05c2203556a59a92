package goroutine

import (
	"slices"
	"sync"
	"testing"
)

func descend(depth int, bottom func()) {
	if depth == 0 {
		bottom()
		return
	}
	descend(depth-1, bottom)
}

func TestEachGoroutineFindsItsOwnMarks(t *testing.T) {
	const count = 300
	var marked, ended sync.WaitGroup
	marked.Add(count)
	ended.Add(count)
	for depth := range count {
		go func() {
			defer ended.Done()
			outer, inner := new(int), new(int)
			isOuter, isNil := func(mark *int) bool { return mark == outer }, func(mark *int) bool { return mark == nil }
			check := func() {
				marked.Done()
				marked.Wait()
				isShared := make(chan bool)
				go descend(depth, func() { isShared <- ListMarks[any]() != nil || IsInside(isOuter) })
				if <-isShared || IsInside(isNil) || !IsInside(isOuter) || !slices.Equal(ListMarks[*int](), []*int{inner, outer}) {
					t.Errorf("the goroutine with %d more frames was not recognized", depth)
				}
			}
			Mark(outer, func() { Mark(new(string), func() { Mark(inner, func() { descend(depth, check) }) }) })
		}()
	}
	ended.Wait()
	for id := range marks.Range {
		t.Errorf("goroutine %s is still marked", id)
	}
}

func TestACallStackIsCheckedOnce(t *testing.T) {
	ownStacks.Clear()
	checks := 0
	Mark(new(int), func() {
		for range 3 {
			if !IsInside(func(*int) bool { checks++; return true }) {
				t.Error("the mark was not found")
			}
		}
	})
	if checks != 1 {
		t.Errorf("the mark was checked %d times", checks)
	}
}
