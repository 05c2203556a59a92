package goroutine

import (
	"runtime"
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
			check := func() {
				marked.Done()
				marked.Wait()
				isShared := make(chan bool)
				go descend(depth, func() { isShared <- ListMarks[any]() != nil })
				if <-isShared || !slices.Equal(ListMarks[*int](), []*int{inner, outer}) {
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

func TestTheOnlyMarkStaysWithItsGoroutine(t *testing.T) {
	own := new(int)
	Mark(own, func() {
		for name, leave := range map[string]func(){"panic": func() { panic("failed") }, "Goexit": runtime.Goexit} {
			found := make(chan []any)
			go func() {
				defer func() {
					_ = recover()
					found <- ListMarks[any]()
				}()
				Mark(new(string), leave)
			}()
			if got := <-found; got != nil {
				t.Errorf("after %s, a deferred call found the marks %v", name, got)
			}
		}
		if !slices.Equal(ListMarks[*int](), []*int{own}) {
			t.Error("the only marked goroutine was not recognized")
		}
	})
}
