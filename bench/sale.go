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
	// unnoticed counts the payments without a webhook that payonce has not found.
	unnoticed   int
	environment []string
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
	w.environment = append(configureProvider(keys, c.providerName, backend),
		"PAYONCE_OUTBOX_URL=http://"+backend+"/shop", "PAYONCE_OUTBOX_SECRET="+webhookSecret)
	if w.api, err = w.startServer(ctx, address); err != nil {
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

func (w *sale) startServer(ctx context.Context, address string) (*harness, error) {
	return w.start(ctx, address, w.environment, "serve", "--number-prefix", "none")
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

// countPayments counts the charges in a ledger. No payment of a sale may be refunded twice.
func countPayments(ledger []pspsim.Entry) (int, error) {
	refunded := map[string]bool{}
	for _, entry := range ledger {
		if entry.Kind != "refund" {
			continue
		}
		if refunded[entry.OutTradeNo] {
			return 0, fmt.Errorf("the provider refunded %s twice", entry.OutTradeNo)
		}
		refunded[entry.OutTradeNo] = true
	}
	return len(ledger) - len(refunded), nil
}

// verify compares the provider's ledger with the orders and the stock.
func (w *sale) verify(ctx context.Context) error {
	if n := w.unpaidConfirmations.Load(); n > 0 {
		return fmt.Errorf("%d unpaid orders were confirmed", n)
	}
	return w.db.With(ctx, func(conn *pgx.Conn) error {
		var orders, confirmations, sold int
		err := conn.QueryRow(ctx, `SELECT (SELECT count(*) FROM payments.orders WHERE paid_charge_id IS NOT NULL),
       (SELECT count(*) FROM payments.outbox WHERE kind = 'order_confirmation'), $1 - on_hand FROM payments.inventory`, initialStock).
			Scan(&orders, &confirmations, &sold)
		if err != nil {
			return fmt.Errorf("count what was sold: %w", err)
		}
		taken, err := countPayments(w.provider.Ledger())
		if err != nil {
			return err
		}
		taken -= w.unnoticed
		units := taken
		if w.omitsItems {
			units = 0
		}
		if taken == 0 || orders != taken || confirmations != taken || sold != units {
			return fmt.Errorf("the provider took %d payments, with %d paid orders, %d confirmations and %d units sold", taken, orders, confirmations, sold)
		}
		return nil
	})
}
