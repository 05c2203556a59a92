package guard

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/payonce/payonce/internal/database/postgres"
)

const (
	// callWithin bounds one call, so that a connection that went silent leaves time
	// to ask through another.
	callWithin = 2 * time.Second
	// endWithin bounds how long the end of a claim is tried, a database's restart or
	// failover included.
	endWithin = 10 * time.Second
	// leasePart is the part of a lease after which it is extended.
	leasePart = 3
)

// Lease holds a claim while its work is done: it is extended until the claim
// ends, so that work which takes longer than expected is not taken over.
type Lease struct {
	// extending is held while the lease is extended.
	extending   sync.Mutex
	next        *time.Timer
	over, ended bool
}

// KeepLease extends a claim's lease, which is length long, until End is called. Work
// that ends soon costs a timer, and no goroutine.
func KeepLease(ctx context.Context, db DB, holder Holder, length time.Duration, log *slog.Logger) *Lease {
	// Not cancelled by the end: what the database has already read would come after it.
	ctx = context.WithoutCancel(ctx)
	l := &Lease{}
	l.extending.Lock()
	defer l.extending.Unlock()
	l.next = time.AfterFunc(length/leasePart, func() {
		l.extending.Lock()
		defer l.extending.Unlock()
		if l.over {
			return
		}
		l.next.Reset(length / leasePart)
		bounded, cancel := context.WithTimeout(ctx, callWithin)
		defer cancel()
		held, err := Extend(bounded, db, holder, length)
		if err != nil {
			log.WarnContext(ctx, "could not extend the lease, will retry", "error", err)
		} else if !held {
			l.next.Stop() // taken over: the fence keeps this holder out
		}
	})
	return l
}

// stop returns when the lease is extended no more.
func (l *Lease) stop() {
	l.extending.Lock()
	defer l.extending.Unlock()
	l.over = true
	l.next.Stop()
}

// End calls until the database answers; ctx cannot cancel that. The lease is
// extended no more: an extension after the key was abandoned would lock out the
// retry. The call carries the fence, so that repeating it changes nothing.
func (l *Lease) End(ctx context.Context, call func(context.Context) error) error {
	l.stop()
	err := postgres.Retry(context.WithoutCancel(ctx), endWithin, callWithin, call)
	l.ended = true
	return err
}

// Ended tells whether End has returned: a panic on the way leaves it false.
func (l *Lease) Ended() bool { return l.ended }

// Insist calls until the database answers, for as long as a lease: for what
// nobody waits for any more.
func Insist(ctx context.Context, lease time.Duration, call func(context.Context) error) error {
	return postgres.Retry(ctx, max(lease, endWithin), callWithin, call)
}
