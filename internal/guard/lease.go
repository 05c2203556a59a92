package guard

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/payonce/payonce/internal/database/postgres"
)

const (
	// callWithin bounds one call, so that there is time to retry on another connection
	// if this one stops responding.
	callWithin = 2 * time.Second
	// endWithin bounds the retries of the call that ends a claim. It allows for a
	// restart or failover of the database.
	endWithin = 10 * time.Second
	// A lease is extended each time 1/leasePart of it has passed.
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

// KeepLease keeps extending a claim's lease by length until End is called. Work that
// ends quickly needs only a timer, and no goroutine.
func KeepLease(ctx context.Context, db DB, holder Holder, length time.Duration, log *slog.Logger) *Lease {
	// An extension is never cancelled. The database might still run a cancelled one
	// later, after the claim has ended.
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
			l.next.Stop() // the key was taken over, so this fencing token is stale
		}
	})
	return l
}

// stop ends the extensions, and waits for one that is running.
func (l *Lease) stop() {
	l.extending.Lock()
	defer l.extending.Unlock()
	l.over = true
	l.next.Stop()
}

// End stops extending the lease, and then retries call until the database responds;
// ctx cannot cancel that. The extensions stop first, because an extension after the
// key was abandoned would block the client's retry. The call is safe to repeat,
// because it carries the fencing token.
func (l *Lease) End(ctx context.Context, call func(context.Context) error) error {
	l.stop()
	err := postgres.Retry(context.WithoutCancel(ctx), endWithin, callWithin, call)
	l.ended = true
	return err
}

// Ended reports whether End has returned. It stays false if the work or End panicked.
func (l *Lease) Ended() bool { return l.ended }

// Insist retries call until the database responds, for up to the length of a lease. It
// is for background calls that no client is waiting for.
func Insist(ctx context.Context, lease time.Duration, call func(context.Context) error) error {
	return postgres.Retry(ctx, max(lease, endWithin), callWithin, call)
}
