package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
)

// orderFlow is the payment API and the outbox on one connection, with a simulated Alipay and a shop. Nothing runs in
// the background, so the connection's work belongs to the step that is being taken.
type orderFlow struct {
	pool     *pgxpool.Pool
	api      *harness
	provider *pspsim.Simulator
	webhooks heldWebhooks
	sender   *outbox.Sender
	// orders counts the orders that were named, and confirmations those that reached the shop.
	orders        int64
	confirmations atomic.Int64
}

// flowOrder is an order on its way through orderSteps.
type flowOrder struct{ id, trade string }

// orderSteps are the steps of a paid order. Each takes a whole group of orders.
var orderSteps = []struct {
	name string
	take func(*orderFlow, context.Context, []flowOrder) error
}{
	{"create the order", (*orderFlow).create},
	{"charge it with a QR code", (*orderFlow).charge},
	{"apply the provider's webhook", (*orderFlow).pay},
	{"deliver the confirmation", (*orderFlow).confirm},
}

// heldWebhooks is a pspsim.Driver that keeps each webhook until a step delivers it.
type heldWebhooks chan pspsim.Webhook

func (h heldWebhooks) Enqueue(w pspsim.Webhook)     { h <- w }
func (heldWebhooks) Schedule(time.Duration, func()) {}
func (heldWebhooks) Observe(_, _, _ string)         {}

// withOrderFlow warms a flow up and runs the given function. It then checks that every order was paid once.
func withOrderFlow(ctx context.Context, db *benchdb.DB, do func(*orderFlow) error) error {
	keys, err := newProviderKeys()
	if err := errors.Join(err, storeAPIKey(ctx, db), addStock(ctx, db)); err != nil {
		return err
	}
	f := &orderFlow{webhooks: make(heldWebhooks, ordersInGroup)}
	if f.pool, err = openSingle(ctx, db); err != nil {
		return err
	}
	defer f.pool.Close()
	routes := http.NewServeMux()
	address, stop, err := listen(ctx, routes)
	if err != nil {
		return err
	}
	defer stop()
	f.api = newHarness(address)
	f.provider = pspsim.New(pspsim.Options{
		Keys: keys, NotifyURL: "http://" + address, Buyer: pspsim.BuyerDriven, Driver: f.webhooks,
	})
	defer f.provider.Close()
	if err := f.addRoutes(routes, keys, "http://"+address); err != nil {
		return err
	}
	for range warmOrders {
		if err := f.sell(ctx, 1); err != nil {
			return err
		}
	}
	if err := do(f); err != nil {
		return err
	}
	return checkRows(ctx, db, []rowCount{
		{"paid orders", "payments.orders WHERE status = 'paid'", f.orders},
		{"charges", "payments.charges", f.orders},
		{"units sold", fmt.Sprintf("payments.inventory, generate_series(1, %d - on_hand)", initialStock), f.orders},
	})
}

func (f *orderFlow) addRoutes(routes *http.ServeMux, keys *pspsim.Keys, url string) error {
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	settings := keys.Environment(url, url)
	alipay, err := providers.Configured(func(name string) string {
		if !strings.HasPrefix(name, "PAYONCE_ALIPAY_") {
			return ""
		}
		return settings[name]
	}, nil)
	if err != nil {
		return err
	}
	config := payments.DefaultConfig()
	config.BatchSize = 1
	service, err := payments.New(f.pool, alipay, config, log)
	if err != nil {
		return err
	}
	shop, err := outbox.NewReceiver(url+"/shop", webhookSecret)
	if err != nil {
		return err
	}
	f.sender = outbox.NewSender(f.pool, outbox.Endpoints{"": shop}, nil, log)
	routes.Handle("/", api.New(service, apikeys.NewAuthenticator(f.pool), log))
	routes.Handle("/alipay/", f.provider.Handler())
	routes.HandleFunc("/shop", func(w http.ResponseWriter, r *http.Request) {
		f.confirmations.Add(1)
		respondEmpty(w, r)
	})
	return nil
}

// nameOrders returns new orders. Their IDs are spread like random ones, but the same in every run.
func (f *orderFlow) nameOrders(n int) []flowOrder {
	orders := make([]flowOrder, n)
	for i := range orders {
		f.orders++
		orders[i].id = deriveKey(f.orders).String()
	}
	return orders
}

// sell takes n new orders through all steps.
func (f *orderFlow) sell(ctx context.Context, n int) error {
	orders := f.nameOrders(n)
	for _, step := range orderSteps {
		if err := step.take(f, ctx, orders); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	return nil
}

func (f *orderFlow) create(ctx context.Context, orders []flowOrder) error {
	for _, o := range orders {
		got, err := f.api.post(ctx, "/v1/orders", "order-"+o.id, alipayCode.encodeOrder(o.id, time.Now().Add(time.Hour)))
		if err := got.expect(err, http.StatusCreated, "", nil); err != nil {
			return err
		}
	}
	return nil
}

func (f *orderFlow) charge(ctx context.Context, orders []flowOrder) error {
	for i, o := range orders {
		got, err := f.api.post(ctx, "/v1/charges", o.id, alipayCode.encodeCharge(o.id))
		if err := got.expect(err, http.StatusCreated, "", nil); err != nil {
			return err
		}
		if orders[i].trade, err = decodeTrade(got.body); err != nil {
			return err
		}
	}
	return nil
}

func (f *orderFlow) pay(ctx context.Context, orders []flowOrder) error {
	for _, o := range orders {
		if err := f.provider.Act(alipayCode.providerName, o.trade, "pay"); err != nil {
			return err
		}
		if len(f.webhooks) != 1 {
			return fmt.Errorf("a payment caused %d webhooks, not one", len(f.webhooks))
		}
		if status, acknowledged := (<-f.webhooks).Deliver(ctx, f.api.client.HTTP); !acknowledged {
			return fmt.Errorf("the provider's webhook was not acknowledged, and got status %d", status)
		}
	}
	return nil
}

func (f *orderFlow) confirm(ctx context.Context, _ []flowOrder) error {
	if err := f.sender.DeliverDue(ctx); err != nil {
		return err
	}
	if got := f.confirmations.Load(); got != f.orders {
		return fmt.Errorf("the shop got %d webhooks for %d paid orders", got, f.orders)
	}
	return nil
}
