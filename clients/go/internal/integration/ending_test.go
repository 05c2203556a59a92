package integration

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/guard"
)

// lossyConn loses the reply to each message that contains a marker. It reports the other messages that name the key.
type lossyConn struct {
	net.Conn
	marker, key []byte
	others      chan<- struct{}
}

func (c lossyConn) Write(message []byte) (int, error) {
	written, err := c.Conn.Write(message)
	if bytes.Contains(message, c.marker) {
		_, _ = c.Read(make([]byte, 1))
		_, err = c.Close(), io.ErrUnexpectedEOF
	} else if bytes.Contains(message, c.key) {
		c.others <- struct{}{}
	}
	return written, err
}

func TestClaimWithALostReplyIsCancelled(t *testing.T) {
	t.Parallel()
	f, config := newFixture(t), must(pgxpool.ParseConfig(addSettings("sslmode", "disable")))
	retry, dial := f.serve(func(context.Context) error { return nil }), config.ConnConfig.DialFunc
	cancels := make(chan struct{}, 100)
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		return lossyConn{conn, []byte("POST /"), []byte(f.key), cancels}, err
	}
	f.useGuard(must(guard.NewWithConfig(t.Context(), config, "guard")))
	f.guard.SetClaimTimeout(time.Second)
	f.expect(f.serve(f.refuse), 0, unavailable)
	if got := f.sendWhile(retry, f.key, inProgress); got != "201" {
		t.Errorf("the retry got %q", got)
	}
	for range 2 { // The second is for a claim that arrives after the first.
		select {
		case <-cancels:
		case <-time.After(time.Minute):
			t.Fatal("the claim was not cancelled twice")
		}
	}
}

// silentConn drops the messages that isDropped selects, without an error.
type silentConn struct {
	net.Conn
	isDropped func(message []byte) bool
}

func (c silentConn) Write(message []byte) (int, error) {
	if c.isDropped(message) {
		return len(message), nil
	}
	return c.Conn.Write(message)
}

// All connections go silent during a claim. There are more of them than the cancellations could try one by one.
func TestCancellationReplacesAPoolOfDeadConnections(t *testing.T) {
	t.Parallel()
	const size = 16
	f, config := newFixture(t), must(pgxpool.ParseConfig(addSettings("sslmode", "disable")))
	dial, allBusy, cancels := config.ConnConfig.DialFunc, make(chan struct{}), make(chan struct{}, 100)
	var isCut atomic.Bool
	var claims atomic.Int32
	config.MaxConns = size
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		isOld := !isCut.Load()
		return silentConn{conn, func(message []byte) bool {
			if bytes.Contains(message, []byte("POST /")) {
				count := claims.Add(1)
				if isCut.Store(count > size); count == size {
					close(allBusy)
				}
				<-allBusy
			} else if !isOld && bytes.Contains(message, []byte(f.key)) {
				cancels <- struct{}{}
			}
			return isOld && isCut.Load()
		}}, err
	}
	f.useGuard(must(guard.NewWithConfig(t.Context(), config, "guard")))
	handler, results := f.serve(func(context.Context) error { return nil }), make(chan string, size)
	for range size {
		go func() { results <- f.send(handler, rand.Text()) }()
	}
	for range size {
		if got := <-results; got != "201" {
			t.Errorf("a request that fills the pool got %q", got)
		}
	}
	f.guard.SetClaimTimeout(5 * time.Second)
	f.expect(f.serve(f.refuse), 0, unavailable)
	for range 2 {
		select {
		case <-cancels:
		case <-time.After(time.Minute):
			t.Fatal("a cancellation did not reach a live connection")
		}
	}
}

func TestEndingStopsTheRenewals(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	expectJob(f, "1 false", give(1), guard.Transaction(), guard.Lease(shortLease))
	time.Sleep(3 * shortLease)
	if f.read("SELECT count(*) FROM guard.renewals WHERE key = $1 AND lease_until > now()", f.key) != 0 {
		t.Error("a finished job still renews its lease")
	}
}

func TestReleaseDoesNotHideDoubt(t *testing.T) {
	f := newFixture(t)
	f.expect(f.serve(func(ctx context.Context) error {
		guard.FromContext(ctx).Abandon()
		guard.FromContext(ctx).Release()
		return errDeclined
	}), 0, "402", inDoubt)
	f.expect(f.serve(func(ctx context.Context) error {
		guard.FromContext(ctx).Release()
		return errDeclined
	}, guard.Recovers()), 0, "402")
	f.expect(f.serve(f.refuse), 0, inDoubt)
}

// The first attempt has crashed, so only the retry's claim tells SQL that there was one.
func TestRetryCannotReleaseACrashedAttempt(t *testing.T) {
	f := newFixture(t)
	f.administer("SELECT guard.claim('jobs', $1, 'RUN', sha256('null'))", f.key)
	f.age(time.Hour)
	expectJob(f, errTimeout, func(_ context.Context, claim *guard.Claim) (int, error) {
		claim.Release()
		return 0, errTimeout
	}, guard.Recovers())
	expectJob(f, guard.ErrInDoubt, give(1))
}
