package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"
	"uuid"

	"golang.org/x/sync/errgroup"
)

const (
	// payAfter is how long a buyer takes to pay. It is too short for the reconciler to query the charge.
	payAfter = 500 * time.Millisecond
	// abandonedLifetime is short, so that abandoned orders expire while the measurement is still running.
	abandonedLifetime = 2500 * time.Millisecond
)

// buyer is one customer who arrives during a sale.
type buyer struct {
	leavesOrder, leavesCharge bool
	// retryAfter is the delay after which the charge request is sent a second time. Zero means no retry.
	retryAfter time.Duration
}

// chooseBuyer decides how the buyer with this number behaves. 15 % of the buyers leave after creating the order, and
// 15 % after creating the charge. Independently, 10 % repeat their charge request during the provider call, and another
// 10 % repeat it after that call.
func chooseBuyer(number int) buyer {
	kind := number * 7 % 20
	b := buyer{leavesOrder: kind >= 17, leavesCharge: kind >= 14 && kind < 17}
	switch (number + number/20) % 10 {
	case 0:
		b.retryAfter = providerLatency / 2
	case 5:
		b.retryAfter = 2 * providerLatency
	}
	return b
}

// buy runs one buyer's purchase, from the order to the payment. A buyer who is rejected does not try again.
func (w *sale) buy(ctx context.Context, t *trial, b buyer, arrival time.Time) error {
	t.record(arrived, arrival)
	orderID, expiry := uuid.New().String(), arrival.Add(time.Hour)
	if b.leavesOrder {
		expiry = time.Now().Add(abandonedLifetime)
		w.await(webhook{"order_closed", orderID}, t, closedOrder, expiry)
	} else if b.leavesCharge {
		expiry = time.Now().Add(abandonedLifetime)
	}
	got, err := w.api.postOnce(ctx, "/v1/orders", "order-"+orderID, w.encodeOrder(orderID, expiry))
	if got.status != http.StatusCreated {
		return t.recordRejection(got, err, arrival, expiry)
	}
	if b.leavesOrder {
		t.record(leftOrder, arrival)
		return nil
	}
	got, err = w.charge(ctx, w.api, t, b, orderID, arrival)
	if got.status != http.StatusCreated {
		return t.recordRejection(got, err, arrival, expiry)
	}
	trade, err := decodeTrade(got.body)
	if err != nil {
		return err
	}
	if b.leavesCharge {
		if w.checkout != alipayCode {
			return nil
		}
		// An unscanned code cannot be closed for minutes, so a trial would see only the start of what it costs.
		return w.provider.Act(w.providerName, trade, "scan")
	}
	time.Sleep(payAfter)
	return w.pay(t, orderID, trade, arrival)
}

// pay pays a charge at the provider, which then sends its webhook.
func (w *sale) pay(t *trial, orderID, trade string, arrival time.Time) error {
	w.await(webhook{"order_confirmation", orderID}, t, confirmed, time.Now())
	t.record(paid, arrival)
	return w.provider.Act(w.providerName, trade, "pay")
}

var errRetryDiffers = errors.New("a charge and its retry got different responses")

// charge sends the charge request, and sends it again if this buyer retries. Whichever request claims the key first
// creates the charge. The other gets a 409 or a replay.
func (w *sale) charge(
	ctx context.Context, server *harness, t *trial, b buyer, orderID string, arrival time.Time,
) (answer, error) {
	request := w.encodeCharge(orderID)
	recordCharged := sync.OnceFunc(func() { t.record(charged, arrival) })
	var first, second answer
	var sending errgroup.Group
	send := func(got *answer, after time.Duration) {
		sending.Go(func() (err error) {
			time.Sleep(after)
			if *got, err = server.postOnce(ctx, "/v1/charges", orderID, request); got.status == http.StatusCreated {
				recordCharged()
			}
			return err
		})
	}
	send(&first, 0)
	if b.retryAfter > 0 {
		send(&second, b.retryAfter)
	}
	err := sending.Wait()
	switch {
	case first.status == http.StatusCreated && second.status == http.StatusCreated && !bytes.Equal(first.body, second.body):
		return answer{}, errRetryDiffers
	case second.status == http.StatusCreated, first.status == http.StatusConflict && b.retryAfter > 0:
		return second, err
	}
	return first, err
}

// recordRejection handles a request that did not succeed. If overload could be the cause, the buyer counts as rejected
// or failed. Any other failure is returned as an error.
func (t *trial) recordRejection(got answer, err error, arrival, expiry time.Time) error {
	switch {
	case errors.Is(err, errRetryDiffers):
		return err
	case got.isBusy():
		t.record(rejected, arrival)
	case err != nil, got.status >= http.StatusInternalServerError, time.Now().After(expiry):
		t.record(failed, arrival)
	default:
		return fmt.Errorf("a buyer got status %d: %s", got.status, got.body)
	}
	return nil
}
