package integration

import (
	"bytes"
	"context"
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

// Both cancellations of a lost claim get a dead connection at first.
func TestCancellationReplacesADeadConnection(t *testing.T) {
	t.Parallel()
	f, config := newFixture(t), must(pgxpool.ParseConfig(addSettings("sslmode", "disable")))
	retry, dial := f.serve(func(context.Context) error { return nil }), config.ConnConfig.DialFunc
	var cancels atomic.Int32
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		return silentConn{lossyConn{conn, []byte("POST /"), []byte(f.key), make(chan struct{}, 100)}, func(message []byte) bool {
			return bytes.Contains(message, []byte("cancel_request")) && cancels.Add(1) <= 2
		}}, err
	}
	f.useGuard(must(guard.NewWithConfig(t.Context(), config, "guard")))
	f.guard.SetClaimTimeout(time.Second)
	for range 30 { // On a busy machine, a claim can time out before it is sent.
		f.expect(f.serve(f.refuse), 0, unavailable)
		if f.read("SELECT count(*) FROM guard.idempotency_keys WHERE key = $1", f.key) == 1 {
			break
		}
	}
	if got := f.sendWhile(retry, f.key, inProgress); got != "201" || cancels.Load() <= 2 {
		t.Errorf("the retry got %q after %d cancellations", got, cancels.Load())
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
