package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
)

const (
	providerLatency = 200 * time.Millisecond
	shopLatency     = 200 * time.Millisecond
	webhookSecret   = "whsec_YmVuY2htYXJrLWJlbmNobWFyay1iZW5jaG1hcmstMDA=" //nolint:gosec // of the simulated shop
)

// newProviderKeys generates the simulator's RSA keys once, because that takes seconds.
var newProviderKeys = sync.OnceValues(pspsim.NewKeys)

// sale is a flash sale: a real payonce serve process, with a simulated provider and a simulated shop.
type sale struct {
	*installation
	checkout
	api      *harness
	provider *pspsim.Simulator
	// awaited maps each expected merchant webhook to a function, which is called when that webhook arrives.
	awaited sync.Map
	// unpaidConfirmations counts confirmations of orders that no buyer paid.
	unpaidConfirmations atomic.Int64
}

// webhook identifies a merchant webhook.
type webhook struct {
	Kind    string `json:"kind"`
	OrderID string `json:"order_id"`
}

// installer creates a database for one version of payonce.
type installer func(ctx context.Context, s *suite.Suite, database string) (*installation, error)

// installReleaseWithKey is the installer of comparedRelease.
func installReleaseWithKey(ctx context.Context, s *suite.Suite, database string) (*installation, error) {
	release, err := installRelease(ctx, s.Postgres, database)
	if err != nil {
		return nil, err
	}
	return release, storeAPIKey(ctx, release.db)
}

// withSale starts a sale in a new database, warms it up and runs the given function. It then checks that the provider's
// payments match the orders and the stock. Sales must not overlap: each leaves abandoned charges to close.
func withSale(ctx context.Context, s *suite.Suite, install installer, c checkout, do func(*sale) error) (err error) {
	// Collect garbage less often. The simulator keeps every payment in memory, and scanning that heap would take CPU
	// time from the server.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	const database = "bench_sale"
	defer func() { // Otherwise autovacuum would work on it during the next measurement.
		err = errors.Join(err, s.Postgres.Find("postgres").Exec(ctx, "DROP DATABASE IF EXISTS "+database+" (FORCE)"))
	}()
	seller, err := install(ctx, s, database)
	if err != nil {
		return err
	}
	defer seller.stop()
	keys, err := newProviderKeys()
	if err := errors.Join(err, addStock(ctx, seller.db)); err != nil {
		return err
	}
	address, err := freeport.Address(ctx)
	if err != nil {
		return err
	}
	w := &sale{installation: seller, checkout: c}
	w.provider = pspsim.New(pspsim.Options{Keys: keys, NotifyURL: "http://" + address, Buyer: pspsim.BuyerDriven})
	defer w.provider.Close()
	routes := http.NewServeMux()
	routes.Handle("/"+c.providerName+"/", delayProvider(w.provider.Handler()))
	routes.HandleFunc("/shop", w.serveShop)
	backend, stopBackend, err := listen(ctx, routes)
	if err != nil {
		return err
	}
	defer stopBackend()
	environment := append(configureProvider(keys, c.providerName, backend),
		"PAYONCE_OUTBOX_URL=http://"+backend+"/shop", "PAYONCE_OUTBOX_SECRET="+webhookSecret)
	if w.api, err = seller.start(ctx, address, environment, "serve"); err != nil {
		return err
	}
	if err := w.warmUp(ctx); err != nil {
		return err
	}
	if err := do(w); err != nil {
		return err
	}
	return w.verify(ctx)
}

// warmUp serves some paying buyers, so that the server has opened its connections and PostgreSQL has cached its plans.
func (w *sale) warmUp(ctx context.Context) error {
	t := newTrial()
	var buyers errgroup.Group
	for range 80 {
		buyers.Go(func() error { return w.buy(ctx, t, buyer{}, time.Now()) })
		time.Sleep(10 * time.Millisecond)
	}
	if err := buyers.Wait(); err != nil {
		return err
	}
	return t.drain(ctx)
}

// delayProvider makes each call take 200 ms, and one in twenty up to 2 seconds.
func delayProvider(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(providerLatency)
		if rand.N(20) == 0 { //nolint:gosec // simulated latency
			time.Sleep(rand.N(9 * providerLatency)) //nolint:gosec // simulated latency
		}
		next.ServeHTTP(w, r)
	})
}

func (w *sale) serveShop(response http.ResponseWriter, r *http.Request) {
	var got webhook
	if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
		response.WriteHeader(http.StatusBadRequest)
		return
	}
	if arrived, ok := w.awaited.Load(got); ok {
		arrived.(func())()
	} else if got.Kind == "order_confirmation" {
		w.unpaidConfirmations.Add(1)
	}
	time.Sleep(shopLatency)
	response.WriteHeader(http.StatusNoContent)
}

// await registers an expected merchant webhook. Its first delivery is recorded as the event e.
func (w *sale) await(expected webhook, t *trial, e event, since time.Time) {
	w.awaited.Store(expected, sync.OnceFunc(func() { t.record(e, since) }))
}

// verify compares the provider's ledger with the orders and the stock.
func (w *sale) verify(ctx context.Context) error {
	if n := w.unpaidConfirmations.Load(); n > 0 {
		return fmt.Errorf("%d unpaid orders were confirmed", n)
	}
	return w.db.With(ctx, func(conn *pgx.Conn) error {
		var orders, confirmations, sold int
		err := conn.QueryRow(ctx, `SELECT (SELECT count(*) FROM payments.orders WHERE status = 'paid'),
       (SELECT count(*) FROM payments.outbox WHERE kind = 'order_confirmation'), $1 - on_hand FROM payments.inventory`, initialStock).
			Scan(&orders, &confirmations, &sold)
		if err != nil {
			return fmt.Errorf("count what was sold: %w", err)
		}
		if taken := len(w.provider.Ledger()); taken == 0 || orders != taken || confirmations != taken || sold != taken {
			return fmt.Errorf("the provider took %d payments, with %d paid orders, %d confirmations and %d units sold", taken, orders, confirmations, sold)
		}
		return nil
	})
}

// event is a step in the life of an order.
type event int

const (
	arrived    event = iota
	charged          // the charge was created, so the buyer can pay
	rejected         // 503
	failed           // another 5xx, or no response in time
	paid             // the buyer paid at the provider
	confirmed        // the shop got the confirmation webhook
	leftOrder        // the buyer abandoned the order before charging it
	leftCharge       // the buyer abandoned the order after charging it
	closedOrder
	eventKinds
)

// trial counts the events of the buyers who arrive in one period, at one rate.
type trial struct {
	counts    [eventKinds]atomic.Int64
	latencies [eventKinds]*load.Recorder
	// first and last are taken at the start and at the end of the measured window, which follows a warm-up.
	first, last snapshot
	memory      int
	// wal is the number of bytes that all of the trial's buyers caused.
	wal int64
}

type snapshot struct {
	at     time.Time
	counts [eventKinds]float64
	work   load.Work
}

func newTrial() *trial {
	t := &trial{}
	for e := range t.latencies {
		t.latencies[e] = load.NewRecorder()
	}
	return t
}

func (t *trial) record(e event, since time.Time) {
	t.latencies[e].Record(time.Since(since))
	t.counts[e].Add(1)
}

func (t *trial) takeSnapshot(work load.Work) snapshot {
	taken := snapshot{at: time.Now(), work: work}
	for e := range taken.counts {
		taken.counts[e] = float64(t.counts[e].Load())
	}
	return taken
}

// perSecond is the rate of an event within the window.
func (t *trial) perSecond(e event) float64 {
	return (t.last.counts[e] - t.first.counts[e]) / t.last.at.Sub(t.first.at).Seconds()
}

// percent returns how often an event occurred, as a percentage of all arrivals.
func (t *trial) percent(e event) float64 {
	return 100 * float64(t.counts[e].Load()) / float64(t.counts[arrived].Load())
}
