package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"
	"uuid"

	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/internal/pspsim"
)

const probeEvery = 2 * time.Second

// probes measures how soon payonce learns a result that it does not know. No webhook reports it, so a query must.
type probes struct{ refunds, codes waits }

func (p *probes) listFigures(when string) []report.Figure {
	return append(p.refunds.listFigures("refund in doubt to refund_notice, "+when),
		p.codes.listFigures("payment code's password to confirmation, "+when)...)
}

// probe starts a probe of each kind at intervals for a period, and then waits for their results. A probe that the
// provider or the server refuses is left out.
func (r *longRun) probe(ctx context.Context, p *probes, period, patience time.Duration) error {
	started, probing := errgroup.WithContext(ctx)
	for end := time.Now().Add(period); time.Now().Before(end) && probing.Err() == nil; time.Sleep(probeEvery) {
		started.Go(func() error { return r.probeRefund(probing, &p.refunds) })
		if r.checkout == alipayCode {
			started.Go(func() error { return r.probeCode(probing, &p.codes) })
		}
	}
	if err := started.Wait(); err != nil {
		return err
	}
	if p.refunds.latest.IsZero() || r.checkout == alipayCode && p.codes.latest.IsZero() {
		return errors.New("no probe had an unknown result")
	}
	p.refunds.await(ctx, patience)
	p.codes.await(ctx, patience)
	return nil
}

// probeRefund refunds a part of a new payment. The provider responds with an error, and makes the refund after
// the request's own query has missed it.
func (r *longRun) probeRefund(ctx context.Context, known *waits) error {
	orderID, t := uuid.New().String(), newTrial()
	trade, err := r.chargeProbe(ctx, orderID, r.encodeCharge(orderID))
	if trade == "" {
		return err
	}
	if err := cmp.Or(r.pay(t, orderID, trade, time.Now()), t.drain(ctx)); err != nil {
		return err
	}
	fault := pspsim.Fault{Provider: r.providerName, Op: "refund", Fault: "error_then_apply", DelayMS: 1000}
	if err := cmp.Or(r.provider.LoseWebhooks(r.providerName, trade), r.provider.Arm(fault)); err != nil {
		return err
	}
	got, err := r.api.postOnce(ctx, "/v1/refunds", "refund-"+orderID,
		fmt.Appendf(nil, `{"order_id":%q,"amount":300}`, orderID))
	switch got.status {
	case http.StatusGatewayTimeout:
		r.awaited.Store(webhook{"refund_notice", orderID}, known.begin(time.Now()))
	case http.StatusCreated: // The request's own query was slow enough to find it.
	default:
		return t.recordRejection(got, err, time.Now(), time.Now().Add(time.Hour))
	}
	return nil
}

// probeCode debits a payment code whose buyer must enter a password.
func (r *longRun) probeCode(ctx context.Context, known *waits) error {
	orderID, code := uuid.New().String(), rand.Int64N(1e16) //nolint:gosec // of a simulated buyer
	trade, err := r.chargeProbe(ctx, orderID, fmt.Appendf(nil,
		`{"order_id":%q,"provider":"alipay","amount":1000,"currency":"CNY","subject":"Tea","auth_code":"28%016d"}`,
		orderID, code))
	if trade == "" {
		return err
	}
	return r.payWithoutWebhook(orderID, trade, known)
}

// chargeProbe creates an order and sends its charge. It returns no trade if either is refused for overload.
func (r *longRun) chargeProbe(ctx context.Context, orderID string, charge []byte) (string, error) {
	expiry := time.Now().Add(time.Hour)
	got, err := r.api.postOnce(ctx, "/v1/orders", "order-"+orderID, r.encodeOrder(orderID, expiry))
	if got.status == http.StatusCreated {
		got, err = r.api.postOnce(ctx, "/v1/charges", orderID, charge)
	}
	if got.status != http.StatusCreated {
		return "", newTrial().recordRejection(got, err, time.Now(), expiry)
	}
	return decodeTrade(got.body)
}
