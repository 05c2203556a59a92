package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"
	"uuid"

	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

// The times of a long sale, in seconds. --scale stretches them.
const (
	longSeconds     = 600
	lifetimeSeconds = 300
	// patienceSeconds is how long the benchmark waits after the last charge can have ended.
	patienceSeconds = 120
	// quietSeconds is how long the server is probed before the sale.
	quietSeconds = 30
	// recoverySeconds is how long the rate of background tasks is watched after the sale.
	recoverySeconds = 180
)

// In each hundred buyers, these cancel their charge and pay without a webhook.
const cancellingBuyer, silentBuyer = 2, 0

// longSale is a flash sale that lasts long enough for its background work to pile up.
type longSale struct {
	name     string
	checkout checkout
	// callsPerOrder is the provider's rate limit, as a multiple of the rate of buyers. With zero there is no limit, one
	// server, and a run of comparedRelease too. Otherwise there are two servers.
	callsPerOrder float64
}

// longSales are limited to what the buyers need, and about twice what closing their abandoned charges needs. At Stripe,
// each payment's webhook causes a call too.
var longSales = []longSale{
	{"long-stripe", stripeElement, 0}, limitedStripeSale,
	{"long-alipay", alipayCode, 0}, {"long-alipay-limited", alipayCode, 1.5},
}

// limitedStripeSale is the long sale that `bench quick` runs. The others wait for minutes at any scale.
var limitedStripeSale = longSale{"long-stripe-limited", stripeElement, 2.2}

func (l longSale) describe() experiment {
	what := "ten minutes of the sale with " + l.checkout.providerName + ", at half of its capacity"
	if l.callsPerOrder > 0 {
		return experiment{l.name, what + ", under a rate limit", l.measure, ""}
	}
	return experiment{l.name, what, l.measure, comparedVersion}
}

func (l longSale) measure(ctx context.Context, s *suite.Suite) (err error) {
	capacity := s.Capacity
	if capacity == 0 {
		if capacity, _, err = findCapacity(ctx, s, l.checkout); err != nil {
			return err
		}
	}
	for _, column := range []string{columnGuard, columnRelease} {
		install := installer(installCurrent)
		if column == columnRelease {
			if install = installReleaseWithKey; l.callsPerOrder > 0 || !hasRelease(ctx) {
				break
			}
		}
		err := withSale(ctx, s, install, l.checkout, func(w *sale) error {
			run := &longRun{sale: w, trial: newTrial(), servers: []*harness{w.api}, lifetime: s.Seconds(lifetimeSeconds)}
			if err := run.sell(ctx, s, capacity/2, l.callsPerOrder); err != nil {
				return err
			}
			for _, f := range run.listFigures() {
				f.Experiment, f.Column = l.name, column
				s.Record(f)
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("%s: %w", column, err)
		}
	}
	return nil
}

// longRun is one long sale on one version of payonce.
type longRun struct {
	*sale

	trial    *trial
	servers  []*harness
	lifetime time.Duration
	// cancels, losses and expiries are the waits that background work ends.
	cancels, losses, expiries waits
	quiet, busy               probes
	// tasks is the rate of background tasks while the buyers came. laterTasks is its highest value after that, without
	// a limit.
	tasks, laterTasks float64
	mu                sync.Mutex
	lostOrders        []string
}

func (r *longRun) sell(ctx context.Context, s *suite.Suite, rate, callsPerOrder float64) error {
	limit := pspsim.Limit{Provider: r.providerName, PerSecond: int(rate * callsPerOrder)}
	if err := r.provider.LimitRate(limit); err != nil {
		return err
	}
	if callsPerOrder > 0 {
		second, err := r.startServer(ctx, "")
		if err != nil {
			return err
		}
		r.servers = append(r.servers, second)
	}
	if err := r.probe(ctx, &r.quiet, s.Seconds(quietSeconds), s.Seconds(patienceSeconds)); err != nil {
		return err
	}
	for _, f := range r.quiet.listFigures("on a quiet server") {
		s.Step("%s: %s", f.Name, f)
	}
	all, selling := errgroup.WithContext(ctx)
	all.Go(func() error { return r.probe(selling, &r.busy, s.Seconds(longSeconds), s.Seconds(patienceSeconds)) })
	all.Go(func() error { return r.admitBuyers(selling, s, rate) })
	all.Go(func() (err error) {
		if r.tasks, err = r.measureTasks(selling, s.Seconds(longSeconds)); err != nil {
			return err
		}
		return r.liftLimit(selling, s.Seconds(recoverySeconds))
	})
	if err := all.Wait(); err != nil {
		return err
	}
	r.stop()
	unnoticed, err := queryNumber(ctx, r.db,
		"SELECT count(*) FROM payments.orders WHERE order_id = ANY ($1) AND paid_charge_id IS NULL", r.lostOrders)
	r.unnoticed = int(unnoticed)
	return cmp.Or(err, ctx.Err())
}

// admitBuyers returns when the buyers have come and their charges have ended.
func (r *longRun) admitBuyers(ctx context.Context, s *suite.Suite, rate float64) error {
	buyers, buying := errgroup.WithContext(ctx)
	start := time.Now()
	r.trial.first = r.trial.takeSnapshot(s.Postgres.Work())
	for number, offset := range load.Arrivals(rate, s.Seconds(longSeconds), 0) {
		if buying.Err() != nil {
			break
		}
		time.Sleep(time.Until(start.Add(offset)))
		buyers.Go(func() error { return r.buy(buying, number, start.Add(offset)) })
	}
	r.trial.last = r.trial.takeSnapshot(s.Postgres.Work())
	if err := cmp.Or(buyers.Wait(), r.trial.drain(ctx)); err != nil {
		return err
	}
	s.Step("the buyers have left, and %.2f %% were refused; waiting for their charges to end",
		r.trial.percent(rejected)+r.trial.percent(failed))
	for _, w := range []*waits{&r.expiries, &r.cancels, &r.losses} {
		w.await(ctx, s.Seconds(patienceSeconds))
	}
	return nil
}

// measureTasks returns how many background tasks a second the servers start in the coming period.
func (r *longRun) measureTasks(ctx context.Context, period time.Duration) (float64, error) {
	const count = "SELECT coalesce(sum(inquiries), 0) FROM payments.movements"
	before, err := queryNumber(ctx, r.db, count)
	if err != nil {
		return 0, err
	}
	select {
	case <-ctx.Done():
	case <-time.After(period):
	}
	after, err := queryNumber(ctx, r.db, count)
	return float64(after-before) / period.Seconds(), err
}

// liftLimit ends the provider's limit, and watches the rate of background tasks for a period.
func (r *longRun) liftLimit(ctx context.Context, period time.Duration) error {
	const samples = 18
	if err := r.provider.LimitRate(pspsim.Limit{Provider: r.providerName}); err != nil {
		return err
	}
	for range samples {
		tasks, err := r.measureTasks(ctx, period/samples)
		if err != nil {
			return err
		}
		r.laterTasks = max(r.laterTasks, tasks)
	}
	return nil
}

// buy is like sale.buy, except that the order expires after minutes. Of a hundred buyers, one cancels a charge, and one
// pays without a webhook. Half of those who abandon an Alipay code have not scanned it.
func (r *longRun) buy(ctx context.Context, number int, arrival time.Time) error {
	t, b, orderID, expiry := r.trial, chooseBuyer(number), uuid.New().String(), arrival.Add(r.lifetime)
	server := r.servers[number/100%len(r.servers)]
	t.record(arrived, arrival)
	got, err := server.postOnce(ctx, "/v1/orders", "order-"+orderID, r.encodeOrder(orderID, expiry))
	if got.status == http.StatusCreated && b.leavesOrder {
		return nil
	} else if got.status == http.StatusCreated {
		got, err = r.charge(ctx, server, t, b, orderID, arrival)
	}
	if got.status != http.StatusCreated {
		return t.recordRejection(got, err, arrival, expiry)
	}
	trade, err := decodeTrade(got.body)
	if err != nil {
		return err
	}
	time.Sleep(payAfter)
	closed, isCancelled := webhook{"order_closed", orderID}, number%100 == cancellingBuyer
	switch {
	case number%100 == silentBuyer:
		return r.payWithoutWebhook(orderID, trade, &r.losses)
	case !b.leavesCharge:
		return r.pay(t, orderID, trade, arrival)
	case r.checkout != alipayCode:
	case isCancelled || number/20%2 == 0:
		if err := r.provider.Act(r.providerName, trade, "scan"); err != nil {
			return err
		}
	default:
		expiry = expiry.Add(psp.CloseGrace)
	}
	if !isCancelled {
		r.awaited.Store(closed, r.expiries.begin(expiry))
		return nil
	}
	r.awaited.Store(closed, r.cancels.begin(time.Now()))
	return server.cancelOrder(ctx, orderID)
}

// cancelOrder repeats a cancel for as long as the server is busy.
func (h *harness) cancelOrder(ctx context.Context, orderID string) error {
	for ; ; time.Sleep(time.Second) {
		got, err := h.postOnce(ctx, "/v1/orders/"+orderID+"/cancel", "", nil)
		if got.status/100 == 2 {
			return nil
		} else if !got.isBusy() {
			return cmp.Or(err, fmt.Errorf("a cancel got status %d: %s", got.status, got.body))
		}
	}
}

// payWithoutWebhook pays a charge, and adds the wait for its confirmation to found.
func (r *longRun) payWithoutWebhook(orderID, trade string, found *waits) error {
	r.mu.Lock()
	r.lostOrders = append(r.lostOrders, orderID)
	r.mu.Unlock()
	r.awaited.Store(webhook{"order_confirmation", orderID}, found.begin(time.Now()))
	return cmp.Or(r.provider.LoseWebhooks(r.providerName, trade), r.provider.Act(r.providerName, trade, "pay"))
}

func (r *longRun) listFigures() []report.Figure {
	t := r.trial
	work, window := t.last.work.Since(t.first.work), t.last.at.Sub(t.first.at).Seconds()
	figures := []report.Figure{
		{Name: "buyers arriving", Value: t.perSecond(arrived), Unit: "/s"},
		{Name: "buyers refused", Value: t.percent(rejected) + t.percent(failed), Unit: "%"},
		{Name: "arrival to charge response, p50", Value: t.latencies[charged].Millis(50), Unit: "ms"},
		{Name: "cores used by PostgreSQL and the servers", Value: (work.Database + work.Server).Seconds() / window},
		{Name: "background tasks during the sale", Value: r.tasks, Unit: "/s"},
		{Name: "background tasks after it, without a limit, at most", Value: r.laterTasks, Unit: "/s"},
	}
	figures = append(figures, r.quiet.listFigures("on a quiet server")...)
	figures = append(figures, r.busy.listFigures("in the sale")...)
	figures = append(figures, r.cancels.listFigures("cancel to order_closed")...)
	figures = append(figures, r.losses.listFigures("payment without a webhook to confirmation")...)
	return append(figures, r.expiries.listFigures("end of an abandoned charge to its stock's return")...)
}
