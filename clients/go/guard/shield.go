package guard

import (
	"context"
	"errors"
	"sync"
)

// shield decides when the cancellation of a request reaches the code inside a marker. It keeps the cancellation back
// while a key is claimed. Otherwise a client's disconnect would end a timeout handler, or roll back the transaction of
// middleware, and the key would be in doubt although the handler has succeeded. Deadlines always apply.
type shield struct {
	// outer is the request's context outside the marker, and enclosing is the shield of a marker further out, or nil.
	outer     context.Context
	enclosing *shield
	cancel    context.CancelCauseFunc
	stopTimer context.CancelFunc

	mu sync.Mutex
	// claims counts the attempts that have a key, or are claiming one.
	claims   int
	isLifted bool
}

// protect returns the context for the code inside the marker.
func (s *shield) protect(outer context.Context) (inner context.Context) {
	s.outer, s.enclosing = outer, findShield(outer)
	inner, s.stopTimer = keepDeadline(outer)
	inner, s.cancel = context.WithCancelCause(inner)
	if outer.Err() != nil {
		s.passOn()
	} else {
		context.AfterFunc(outer, s.passOn)
	}
	return inner
}

// findShield returns the shield of the innermost marker, or nil.
func findShield(ctx context.Context) *shield {
	if m, isMarked := ctx.Value(markerKey{}).(*marker); isMarked {
		return &m.shield
	}
	return nil
}

// addClaims changes the count of this shield and of all enclosing ones. s may be nil.
func (s *shield) addClaims(count int) {
	for ; s != nil; s = s.enclosing {
		s.mu.Lock()
		s.claims += count
		s.mu.Unlock()
		if count < 0 {
			s.passOn()
		}
	}
}

// lift ends the protection, because the request has left the marker.
func (s *shield) lift() {
	s.mu.Lock()
	s.isLifted = true
	s.mu.Unlock()
	s.passOn()
}

// passOn cancels the inner context if the outer one is cancelled and no claim forbids it.
func (s *shield) passOn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if (s.claims == 0 || s.isLifted) && errors.Is(s.outer.Err(), context.Canceled) {
		s.cancel(context.Cause(s.outer))
		s.stopTimer()
	}
}

// watchClient returns a channel that closes when the request ends outside all markers, as it does when its client
// disconnects. It returns nil if s is nil.
func (s *shield) watchClient() (done <-chan struct{}) {
	for ; s != nil; s = s.enclosing {
		done = s.outer.Done()
	}
	return done
}
