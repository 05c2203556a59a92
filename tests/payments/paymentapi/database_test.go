package paymentapi_test

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/relay"
)

// wire is a relay between the API and its database that can drop responses.
type wire struct {
	// lose is how many of the next responses to drop. The database runs the call, but the connection is cut before the
	// response reaches the API.
	lose atomic.Int32
	// If silent is set, the connection stays open after a dropped response, so the API has to time out.
	silent atomic.Bool
	// If down is set, the connection is cut before a request reaches the database.
	down atomic.Bool
}

// wired starts a relay (type wire) in front of the database. It returns the relay, and a database URL that connects
// through it.
func wired(t *testing.T, databaseURL string) (*wire, string) {
	t.Helper()
	u, err := url.Parse(databaseURL)
	require.NoError(t, err)
	w := &wire{}
	between, err := relay.Intercept(t.Context(), func() (relay.Copier, relay.Copier) {
		return relay.Inspect(w.checkRequest), w.copyResponses
	}, u.Host)
	require.NoError(t, err)
	t.Cleanup(between.Close)
	u.Host = between.Address()
	return w, u.String()
}

func (w *wire) checkRequest() error {
	if w.down.Load() {
		return io.ErrClosedPipe
	}
	return nil
}

func (w *wire) copyResponses(client io.Writer, server io.Reader) (int64, error) {
	return relay.Inspect(func() error {
		if w.lose.Load() <= 0 || w.lose.Add(-1) < 0 {
			return nil
		}
		if w.silent.Load() {
			_, _ = io.Copy(io.Discard, server)
		}
		return io.ErrClosedPipe
	})(client, server)
}

// after wraps a provider. It runs a callback once the first charge or refund has returned,
// before the API gets the result.
type after struct {
	psp.Provider
	once sync.Once
	do   func()
}

func (a *after) Charge(ctx context.Context, request psp.ChargeRequest) psp.ChargeResult {
	result := a.Provider.Charge(ctx, request)
	a.once.Do(a.do)
	return result
}

func (a *after) Refund(ctx context.Context, request psp.RefundRequest) psp.RefundResult {
	result := a.Provider.Refund(ctx, request)
	a.once.Do(a.do)
	return result
}

func afterwards(do func()) option {
	return withProvider(only("alipay", func(p psp.Provider) psp.Provider { return &after{Provider: p, do: do} }))
}

// runLostResponses loses the response to each call of a charge. The connection is cut, or stays open if silent is set.
func runLostResponses(t *testing.T, silent bool) {
	t.Run("to start_charge", func(t *testing.T) {
		t.Parallel()
		db := pgtest.New(t)
		wire, appURL := wired(t, db.AppURL)
		h := setupOn(t, db.URL, appURL)
		require.Equal(t, http.StatusCreated, h.charge("k0", chargeBody("order-0", 1000)).status, "the caches are filled now")
		wire.silent.Store(silent)
		wire.lose.Store(1)
		got := h.charge("k1", chargeBody("order-1", 1000))
		require.Equal(t, http.StatusCreated, got.status, got.body)
		require.Equal(t, 1, h.charges("order-1"))
		require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.charges WHERE order_id = 'order-1'"))
		require.True(t, h.charge("k1", chargeBody("order-1", 1000)).replayed())
	})
	t.Run("to finish_attempt", func(t *testing.T) {
		t.Parallel()
		db := pgtest.New(t)
		wire, appURL := wired(t, db.AppURL)
		h := setupOn(t, db.URL, appURL, afterwards(func() { wire.lose.Store(1) }))
		wire.silent.Store(silent)
		got := h.charge("k1", chargeBody("order-1", 1000))
		require.Equal(t, http.StatusCreated, got.status, got.body)
		require.Equal(t, 1, h.charges("order-1"))
		again := h.charge("k1", chargeBody("order-1", 1000))
		require.True(t, again.replayed())
		require.Equal(t, got.body, again.body)
	})
}

// If a response from the database is lost, the server cannot know whether its call has committed. It repeats the call
// with the same reference or fencing token, so that the call takes effect only once.
func TestLostDatabaseResponses(t *testing.T) {
	t.Parallel()
	runLostResponses(t, false)
	t.Run("to start_refund and finish_attempt", func(t *testing.T) {
		t.Parallel()
		db := pgtest.New(t)
		wire, appURL := wired(t, db.AppURL)
		h := setupOn(t, db.URL, appURL)
		require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("order-1", 1000)).status)
		h.notifyOnce("order-1", "paid")
		wire.lose.Store(1)
		got := h.post("/v1/refunds", "rk1", refundBody("order-1", "", 300))
		require.Equal(t, http.StatusCreated, got.status, got.body)
		count, total := h.refunds("order-1")
		require.Equal(t, 1, count)
		require.Equal(t, 300, total)
	})
	t.Run("to finish_attempt, in doubt", func(t *testing.T) {
		t.Parallel()
		db := pgtest.New(t)
		wire, appURL := wired(t, db.AppURL)
		h := setupOn(t, db.URL, appURL, afterwards(func() { wire.lose.Store(1) }))
		leftInDoubt(t, h)
	})
	t.Run("to finish_attempt, not sent", func(t *testing.T) {
		t.Parallel()
		db := pgtest.New(t)
		wire, appURL := wired(t, db.AppURL)
		h := setupOn(t, db.URL, appURL, afterwards(func() { wire.lose.Store(1) }))
		h.arm("charge", "error_before", 1)
		// The database releases the key, but its response is lost. The server repeats the call, and finds that it no
		// longer holds the key. The server cannot tell whether its first call worked or another request took the key
		// over, so the test accepts any error status. The client's retry then succeeds.
		require.GreaterOrEqual(t, h.charge("k1", chargeBody("order-1", 1000)).status, 400)
		require.Empty(t, h.keyState("k1"))
		require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("order-1", 1000)).status)
		require.Equal(t, 1, h.charges("order-1"))
	})
}

// A client disconnects while its charge is starting. Its key must not stay claimed with no request working on it,
// because retries would then get 409 until the lease expires.
func TestFF20_ClientHangsUpWhileTheChargeBegins(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	db.WaitForLocks(t)
	h := setupOn(t, db.URL, db.AppURL)
	require.Equal(t, http.StatusNotFound, h.get("/v1/orders/none").status, "the api key is known now")
	// The order is locked, so that start_charge waits.
	h.exec("SELECT payments.create_order('merchant', 'o', 'POST /v1/orders', sha256('o'), 'order-1', 1000, 'CNY', NULL, 201, NULL, NULL)")
	tx, err := h.owner.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) }()
	_, err = tx.Exec(t.Context(), "SELECT 1 FROM payments.orders WHERE merchant = 'merchant' FOR UPDATE")
	require.NoError(t, err)
	ctx, hangUp := context.WithCancel(t.Context())
	gone := make(chan error, 1)
	go func() {
		var err error
		for err == nil { // the server itself gives up after a few seconds
			_, err = h.send(ctx, http.MethodPost, "/v1/charges", chargeBody("order-1", 1000), key("k1"))
		}
		gone <- err
	}()
	require.Eventually(t, func() bool { return h.countLockWaits() > 0 }, time.Minute, 5*time.Millisecond)
	hangUp()
	require.ErrorIs(t, <-gone, context.Canceled)
	require.NoError(t, tx.Rollback(t.Context()))
	require.Eventually(t, func() bool {
		return h.charge("k1", chargeBody("order-1", 1000)).status == http.StatusCreated
	}, 20*time.Second, 50*time.Millisecond)
	require.Equal(t, 1, h.charges("order-1"))
}

// The first request's lease expires while it waits for the provider. A retry takes the key over, queries the provider
// and stores its response. The first request must then replay that response, not overwrite it.
func TestFF07_StaleHolderGetsTheWinnersResponse(t *testing.T) {
	t.Parallel()
	running, release, letGo := gate(t)
	h := setupAlone(t, withProvider(only("alipay", func(p psp.Provider) psp.Provider {
		return &late{Provider: p, running: running, release: release}
	})))
	first := make(chan answer, 1)
	go func() {
		got, _ := h.send(context.WithoutCancel(t.Context()), http.MethodPost, "/v1/charges", chargeBody("order-1", 1000), key("k1"))
		first <- got
	}()
	reached(t, running, first)
	h.holderDies()
	winner := h.charge("k1", chargeBody("order-1", 1000))
	require.Equal(t, http.StatusCreated, winner.status, winner.body)
	letGo()
	stale := <-first
	require.Equal(t, http.StatusCreated, stale.status, stale.body)
	require.Equal(t, winner.body, stale.body)
	require.True(t, stale.replayed())
	require.Equal(t, 1, h.charges("order-1"))
	require.True(t, h.charge("k1", chargeBody("order-1", 1000)).replayed())
}

// late is a provider whose response to the first charge is delayed.
type late struct {
	psp.Provider
	running, release chan struct{}
	once             sync.Once
}

func (l *late) Charge(ctx context.Context, request psp.ChargeRequest) psp.ChargeResult {
	result := l.Provider.Charge(ctx, request)
	l.once.Do(func() {
		close(l.running)
		<-l.release
	})
	return result
}

// Halt cancels the running provider calls without waiting for them, and leaves their keys in doubt.
func TestHaltLeavesRunningWorkInDoubt(t *testing.T) {
	t.Parallel()
	h := setupAlone(t)
	h.armWith(map[string]any{"provider": "alipay", "op": "charge", "fault": "delay", "times": 1, "delay_ms": 60_000})
	first := make(chan answer, 1)
	go func() {
		got, _ := h.send(context.WithoutCancel(t.Context()), http.MethodPost, "/v1/charges", chargeBody("order-1", 1000), key("k1"))
		first <- got
	}()
	require.Eventually(t, func() bool { return h.simulator.Requests()["alipay/charge"] == 1 }, time.Minute, 5*time.Millisecond)
	h.service.Halt()
	require.Equal(t, http.StatusGatewayTimeout, (<-first).status)
	require.Equal(t, "in_doubt", h.keyState("k1"))
}

func TestUnreadyWhileDraining(t *testing.T) {
	t.Parallel()
	h := setupAlone(t)
	require.Equal(t, http.StatusOK, h.get("/readyz").status)
	h.handler.Drain()
	got := h.get("/readyz")
	require.Equal(t, http.StatusServiceUnavailable, got.status)
	require.Equal(t, "stopping", got.field(t, "code"))
	require.Equal(t, http.StatusOK, h.get("/healthz").status)
	require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("order-1", 1000)).status, "still served")
}

func TestUnreadyWhileTheDatabaseIsReadOnly(t *testing.T) {
	t.Parallel()
	h := setupAlone(t)
	setReadOnly := func(value string) {
		h.exec(`DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET default_transaction_read_only = ` + value + `', current_database()); END $$`)
		h.pool.Reset()
	}
	setReadOnly("on")
	require.Equal(t, http.StatusServiceUnavailable, h.get("/readyz").status)
	setReadOnly("off")
	// A probe that must open a connection can time out on a busy machine.
	require.Eventually(t, func() bool { return h.get("/readyz").status == http.StatusOK }, time.Minute, 10*time.Millisecond)
}

// An upgrade of PostgreSQL's OS package can remove the PL/pgSQL library under a running database. Plain SQL then still
// works, but every charge fails, so /readyz must fail too.
func TestUnreadyWhileNoChargeCanWork(t *testing.T) {
	t.Parallel()
	h := setupAlone(t)
	h.exec(`UPDATE pg_catalog.pg_proc SET probin = '$libdir/missing' WHERE proname = 'plpgsql_call_handler'`)
	h.pool.Reset()
	require.Equal(t, http.StatusServiceUnavailable, h.get("/readyz").status)
}
