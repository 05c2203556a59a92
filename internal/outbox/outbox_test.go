package outbox_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/tests/upgrade"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

const (
	oldSecret = "whsec_b2xkIHNlY3JldCBvZiB0aGlydHktdHdvIGJ5dGVzISE="
	newSecret = "whsec_bmV3IHNlY3JldCBvZiB0aGlydHktdHdvIGJ5dGVzISE="
)

func to(t *testing.T, address, secrets string) outbox.Receiver {
	receiver, err := outbox.NewReceiver(address, secrets)
	require.NoError(t, err)
	return receiver
}

// signed reports whether a webhook verifies with the old secret and also with the new one. During a rotation, a
// receiver may have only one of them.
func signed(header http.Header, body []byte) bool {
	for _, secret := range []string{oldSecret, newSecret} {
		verifier, err := standardwebhooks.NewWebhook(secret)
		if err != nil || verifier.Verify(body, header) != nil || verifier.Verify(append(body, ' '), header) == nil {
			return false
		}
	}
	return strings.Count(header.Get("Webhook-Id"), ".") == 0
}

func write(t *testing.T, owner *pgx.Conn, orderID string) {
	t.Helper()
	_, err := owner.Exec(t.Context(), `
		WITH o AS (
		    INSERT INTO payments.orders (order_id, merchant, amount, currency, status, paid_charge_id, created_at, updated_at)
		    VALUES ($1, 'shop', 1234, 'CNY', 'paid', 'ch_1', pg_catalog.now(), pg_catalog.now())
		)
		INSERT INTO payments.outbox (merchant, order_id, kind, created_at, due_at)
		VALUES ('shop', $1, 'order_confirmation', pg_catalog.now(), pg_catalog.now())`, orderID)
	require.NoError(t, err)
}

// Two servers deliver concurrently to a receiver that sometimes fails. Each
// event is accepted in the end, always under the same ID, and signed.
func TestDeliversEachEffect(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	owner := db.Conn(t)
	const effects = 30
	for n := range effects {
		write(t, owner, fmt.Sprintf("order %d.5", n))
	}

	var mu sync.Mutex
	taken, failures := map[string]int{}, 3
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var got struct {
			ID      string `json:"id"`
			OrderID string `json:"order_id"`
			Kind    string `json:"kind"`
			Payload struct {
				ChargeID string `json:"charge_id"`
				Amount   int64  `json:"amount"`
			} `json:"payload"`
		}
		mu.Lock()
		defer mu.Unlock()
		body, err := io.ReadAll(r.Body)
		if err != nil || !signed(r.Header, body) || json.Unmarshal(body, &got) != nil || got.Kind != "order_confirmation" ||
			got.ID != "order_confirmation:"+strings.ReplaceAll(got.OrderID, " ", "%20") || r.Header.Get("Idempotency-Key") != got.ID ||
			got.Payload.ChargeID != "ch_1" || got.Payload.Amount != 1234 {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		if failures > 0 {
			failures--
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		taken[got.OrderID]++
	}))
	t.Cleanup(receiver.Close)

	ctx, cancel := context.WithCancel(t.Context())
	var servers sync.WaitGroup
	for range 2 {
		pool, err := pgxpool.New(ctx, db.AppURL)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		servers.Go(func() {
			outbox.NewSender(pool, outbox.Endpoints{"": to(t, receiver.URL, oldSecret+" "+newSecret)}, nil, slog.New(slog.DiscardHandler)).Run(ctx)
		})
	}
	require.Eventually(t, func() bool {
		var delivered int
		err := owner.QueryRow(t.Context(), "SELECT pg_catalog.count(delivered_at) FROM payments.outbox").Scan(&delivered)
		return err == nil && delivered >= effects-3
	}, time.Minute, 5*time.Millisecond)
	// Make the failed deliveries due now, instead of waiting for their backoff.
	_, err := owner.Exec(t.Context(), "UPDATE payments.outbox SET due_at = pg_catalog.now() WHERE delivered_at IS NULL AND attempts = 1")
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(taken) == effects
	}, time.Minute, 5*time.Millisecond)
	cancel()
	servers.Wait()
	for orderID, times := range taken {
		require.Equal(t, 1, times, orderID)
	}
	var attempts int
	require.NoError(t, owner.QueryRow(t.Context(), "SELECT pg_catalog.sum(attempts) FROM payments.outbox").Scan(&attempts))
	require.Equal(t, effects+3, attempts)
}

// Two servers deliver many events to a receiver that takes 600 ms for each. No event is claimed again while it waits
// to be sent, so each arrives once.
func TestSlowReceiverGetsEachEffectOnce(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	owner := db.Conn(t)
	for n := range 40 {
		write(t, owner, fmt.Sprintf("order-%d", n))
	}
	var posts atomic.Int64
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		posts.Add(1)
		time.Sleep(600 * time.Millisecond)
	}))
	t.Cleanup(receiver.Close)
	ctx, cancel := context.WithCancel(t.Context())
	var servers sync.WaitGroup
	for range 2 {
		pool, err := pgxpool.New(ctx, db.AppURL)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		servers.Go(func() {
			endpoints := outbox.Endpoints{"": to(t, receiver.URL, newSecret)}
			outbox.NewSender(pool, endpoints, nil, slog.New(slog.DiscardHandler)).Run(ctx)
		})
	}
	require.Eventually(t, func() bool {
		var left int
		return owner.QueryRow(t.Context(), "SELECT pg_catalog.count(*) FROM payments.outbox WHERE delivered_at IS NULL").Scan(&left) == nil && left == 0
	}, time.Minute, 50*time.Millisecond)
	cancel()
	servers.Wait()
	require.EqualValues(t, 40, posts.Load())
}

// A receiver's redirect is not followed, because a compromised receiver could point into our network. The receiver's
// URL is never logged, because it may contain a token.
func TestRedirectOfTheReceiverIsNotFollowed(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	owner := db.Conn(t)
	var inside, asked atomic.Int64
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { inside.Add(1) }))
	t.Cleanup(elsewhere.Close)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		if r.URL.Query().Get("token") == "hush-token" && password == "hush-password" {
			asked.Add(1)
		}
		http.Redirect(w, r, elsewhere.URL, http.StatusTemporaryRedirect)
	}))
	t.Cleanup(receiver.Close)
	pool, err := pgxpool.New(t.Context(), db.AppURL)
	require.NoError(t, err)
	t.Cleanup(pool.Close)

	broken := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	t.Cleanup(broken.Close)
	for _, address := range []string{receiver.URL, broken.URL} {
		write(t, owner, address)
		_, err := owner.Exec(t.Context(), `UPDATE payments.outbox SET due_at = pg_catalog.now()`)
		require.NoError(t, err)
		log := &lines{}
		ctx, cancel := context.WithCancel(t.Context())
		var delivering sync.WaitGroup
		delivering.Go(func() {
			outbox.NewSender(pool, outbox.Endpoints{"": to(t, strings.Replace(address, "//", "//user:hush-password@", 1)+"/effects?token=hush-token", newSecret)}, nil, slog.New(slog.NewJSONHandler(log, nil))).Run(ctx)
		})
		require.Eventually(t, func() bool { return strings.Contains(log.String(), "delivery failed") }, time.Minute, 5*time.Millisecond)
		cancel()
		delivering.Wait()
		require.NotContains(t, log.String(), "hush")
	}
	require.Positive(t, asked.Load(), "the receiver itself gets its token and password")
	require.Zero(t, inside.Load())
}

func TestReceiversThatAreRejected(t *testing.T) {
	t.Parallel()
	for _, address := range []string{"file:///etc/passwd", "gopher://127.0.0.1", "shop.example.com", "http://", "http://a b/?token=hush"} {
		_, err := outbox.NewReceiver(address, "")
		require.ErrorContains(t, err, "is not a URL such as", address)
		require.NotContains(t, err.Error(), "hush")
	}
	for _, secret := range []string{
		"", " ", "hush", "whsec_hush", "whsec_" + strings.Repeat("?", 40), newSecret + " " + newSecret[:20], newSecret[6:],
	} {
		_, err := outbox.NewReceiver("https://shop.example.com", secret)
		require.ErrorContains(t, err, "openssl rand", secret)
		require.NotContains(t, err.Error(), "hush")
	}
}

// lines collects log output, so that a test can read it.
type lines struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *lines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// After an upgrade, each webhook still has the ID and all the fields that the earlier release sent.
func TestWebhooksKeepTheirReleasedFields(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	require.NoError(t, upgrade.Releases[1].Restore(t.Context(), db.Conn(t)))
	conn := db.Conn(t)
	const makeDue = "UPDATE payments.outbox SET delivered_at = NULL, attempts = 0, due_at = now()"
	_, err := conn.Exec(t.Context(), makeDue)
	require.NoError(t, err)
	var released map[string]map[string]any
	require.NoError(t, conn.QueryRow(t.Context(), `
		SELECT jsonb_object_agg(e.kind || ':' || coalesce(nullif(e.reference, ''), e.order_id), jsonb_strip_nulls(jsonb_build_object(
		           'order_id', e.order_id, 'kind', e.kind, 'reference', nullif(e.reference, ''), 'payload', e.payload)))
		  FROM payments.claim_outbox(1000) AS e`).Scan(&released))
	require.Greater(t, len(released), 10)
	require.NoError(t, migrations.Apply(t.Context(), conn))
	_, err = conn.Exec(t.Context(), makeDue)
	require.NoError(t, err)

	var received sync.Map
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var event map[string]any
		if body, err := io.ReadAll(r.Body); err == nil && signed(r.Header, body) && json.Unmarshal(body, &event) == nil {
			id, _ := url.PathUnescape(r.Header.Get("Idempotency-Key"))
			received.Store(id, event)
		}
	}))
	t.Cleanup(receiver.Close)
	endpoints := outbox.Endpoints{"": to(t, receiver.URL, oldSecret+" "+newSecret)}
	require.NoError(t, outbox.NewSender(db.Pool(t), endpoints, nil, slog.New(slog.DiscardHandler)).DeliverDue(t.Context()))
	for id, want := range released {
		got, ok := received.Load(id)
		require.True(t, ok, id)
		require.Subset(t, got, want, id)
	}
}
