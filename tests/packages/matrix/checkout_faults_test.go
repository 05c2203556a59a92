//go:build matrix && unix

package matrix_test

import (
	"crypto/rand"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/ledgerpsp"
)

func listCheckoutFaults() []fault {
	behaviors := addDetails(transactions, "never-retries", "retries-at-once", "retries-next-day", "new-key", "sold-out")
	checkouts := []string{"fastapi", "express", "go", "spring"}
	faults := []fault{
		{name: "checkout-error", cause: failCheckout, variants: behaviors, short: true, citus: true},
		{name: "checkout-kill", cause: killCheckout, variants: behaviors, short: true, citus: true},
		{
			name: "checkout-provider", cause: reconcileBeforeCharge, short: true, citus: true,
			variants: addDetails(transactions, "never-charges", "charges-soon", "charges-late"),
		},
		{
			name: "checkout-webhook", cause: raceWebhook, short: true, citus: true,
			variants: addDetails(transactions, "during-handler", "during-look-up", "during-commit"), apps: checkouts,
		},
		{
			name: "checkout-qr-code", cause: payLater, variants: addDetails(transactions, "shown", "lost"),
			short: true, apps: checkouts,
		},
		{
			name: "checkout-qr-code", cause: payLater, variants: addDetails(transactions, "lost"),
			short: true, apps: pages,
		},
		{
			name: "checkout-505-doubts", cause: failManyCheckouts,
			variants: slices.Concat(addDetails(transactions[:1], "look-up-fails"), transactions),
		},
		{
			name: "checkout-reconcilers-killed", cause: killReconcilers,
			variants: addDetails(transactions[1:3],
				"in-look-up", "after-lock", "after-write", "after-verdict", "in-commit"),
		},
		{
			name: "checkout-round-trips", cause: compareRoundTrips, variants: transactions, environment: poolOfOne,
			onlyCurrent: true, apps: checkouts,
		},
		{
			name: "checkout-beside-previous", cause: retryAcrossDeploy, onlyCurrent: true,
			variants: addDetails(transactions, "old-first", "new-first"),
		},
	}
	for i := range faults {
		if faults[i].apps == nil {
			faults[i].apps = slices.Concat(checkouts, pages)
		}
	}
	return faults
}

func failCheckout(r *round) {
	r.chargeAndFail()
	r.followBuyers()
}

func killCheckout(r *round) {
	r.holdAtProvider(r.t.Context())
	r.first.kill()
	r.awaitResponses()
	r.first = r.findSecond()
	r.endLeases()
	r.followBuyers()
}

// followBuyers lets each charged buyer act as its variant says, before any reconciler runs. The provider does not
// de-duplicate.
func (r *round) followBuyers() {
	r.only("+retries-next-day").passTime("25 hours")
	for _, b := range r.buyers {
		r.ledger.ForgetKeys(b.order)
		key := b.key
		switch {
		case b.variant.has("+never-retries"):
			continue
		case b.variant.has("+new-key"):
			b.key = rand.Text()
		case b.variant.has("+sold-out"):
			r.sellOut(b)
		case b.variant.has("+retries-next-day"): // The guard must refuse this retry, whatever the look-up would say.
			r.hideCharges(b)
		}
		b.retry(r.t.Context(), r.first)
		b.key = key
		r.intercept(b, applyCall)
	}
	r.settle()
}

// reconcileBeforeCharge lets a call that timed out take effect after the first look-up, after the verdict, or never.
func reconcileBeforeCharge(r *round) {
	applies := map[*buyer]func(){}
	for _, b := range r.buyers {
		applies[b] = r.failFirstCall(b)
	}
	apply := func(b *buyer) { applies[b]() }
	r.reconcileAfter("1 minute")
	r.only("+charges-soon").forEach(apply)
	r.reconcileAfter("2 hours")
	r.only("+charges-late").forEach(apply)
	r.settle()
}

func raceWebhook(r *round) {
	running := r.only("+during-handler")
	running.holdAtProvider(r.t.Context())
	running.forEach(r.sendWebhook)
	running.proceed()
	running.awaitResponses()

	for _, b := range r.only("+during-look-up").buyers {
		r.failFirstCall(b)()
		r.intercept(b, func(call ledgerpsp.Call, _ bool) ledgerpsp.Reply {
			r.intercept(b, applyCall)
			r.sendWebhook(b)
			return call.Apply()
		})
	}
	r.reconcileAfter("1 minute")

	for _, b := range r.only("+during-commit").buyers {
		r.failFirstCall(b)()
		r.passTime("1 minute")
		resume := r.pauseCommit(b)
		b.start(func() { r.post(r.first, "/reconcile", "{}") })
		r.await("the reconciler commits", func() bool { return r.countBlocked() > 0 })
		b.start(func() { r.sendWebhook(b) })
		r.await("the webhook waits for the reconciler", func() bool {
			// On Citus, this wait is for a worker, not for a lock.
			return r.count(`pg_stat_activity WHERE datname = current_database() AND state = 'active'
				AND usename <> user AND wait_event IS NOT NULL`) > 1
		})
		resume()
		r.awaitResponses()
	}
	r.settle()
}

// payLater pays a QR code after two hours. If the response was shown, a webhook follows. If it was lost, none does.
func payLater(r *round) {
	pays := map[*buyer]func(){}
	for _, b := range r.buyers {
		pays[b] = r.ledger.PayLater(b.order)
	}
	r.only("+shown").forEach(func(b *buyer) { b.sendUntilRun(r.t.Context(), r.first) })
	r.only("+lost").chargeAndFail()
	r.reconcileAfter("2 hours")
	for b, pay := range pays {
		require.Zero(r.t, r.countOrders(b), "%s has an order before its payment", b.cell)
		pay()
	}
	r.only("+shown").forEach(r.sendWebhook)
	r.settle()
}

// failManyCheckouts hides the charged buyers among 500 who were not charged. The look-up of the oldest key fails.
func failManyCheckouts(r *round) {
	r.chargeAndFail()
	broken, everyone := r.only("+look-up-fails"), r.only("")
	broken.forEach(func(b *buyer) {
		r.intercept(b, func(ledgerpsp.Call, bool) ledgerpsp.Reply {
			return ledgerpsp.Reply{Status: http.StatusBadGateway}
		})
	})
	cells := fault{name: r.buyers[0].fault, variants: transactions, apps: apps}.listCells(r.app, r.first.release)
	for i := range 500 {
		b := r.addBuyer(cells[i%len(cells)])
		r.failFirstCall(b)
		everyone.buyers = append(everyone.buyers, b)
	}
	const unsettled = "guard.idempotency_keys WHERE key = ANY ($1) AND note IS NOT NULL AND completed_at IS NULL"
	require.Len(r.t, everyone.buyers, r.count(unsettled, everyone.listKeys()))
	everyone.reconcileAfter("2 hours")
	require.Len(r.t, broken.buyers, r.count(unsettled, everyone.listKeys()), "one failing key blocks no other")
	broken.forEach(func(b *buyer) { r.intercept(b, applyCall) })
	everyone.reconcileAfter("24 hours")
	everyone.checkBalance()
	r.settle()
}

// killReconcilers starts a pass for each key, in two processes. Each pass stops at its key's step, and both are killed.
func killReconcilers(r *round) {
	r.chargeAndFail()
	r.passTime("1 minute")
	victims, killed := []*instance{r.first, r.findSecond()}, make(chan struct{})
	resumes := []func(){sync.OnceFunc(func() { close(killed) })}
	r.t.Cleanup(resumes[0])
	var stopped atomic.Int32
	for _, b := range r.only("+in-look-up").buyers {
		r.intercept(b, func(call ledgerpsp.Call, _ bool) ledgerpsp.Reply {
			stopped.Add(1)
			<-killed
			return call.Apply()
		})
	}
	for i, step := range []string{"+after-lock", "+after-write", "+after-verdict"} {
		for _, b := range r.only(step).buyers {
			text, skipped := b.key, i
			if isPage(r.app) { // A page's write names the order's ID instead of the key.
				text, skipped = []string{b.key, strings.Split(b.path, "/")[2], b.key}[i], i/2
			}
			for _, victim := range victims {
				victim.network.setLaterTrap(skipped, text, func(l *link) {
					l.isForgotten.Store(true)
					stopped.Add(1)
				})
			}
		}
	}
	for _, b := range r.only("+in-commit").buyers {
		resumes = append(resumes, r.pauseCommit(b))
	}
	for i, b := range r.buyers {
		b.start(func() { r.post(victims[i%2], "/reconcile", "{}") })
	}
	r.await("each pass is at its step", func() bool { return int(stopped.Load())+r.countBlocked() == len(r.buyers) })
	for _, victim := range victims {
		victim.kill()
	}
	for _, resume := range resumes {
		resume()
	}
	r.first = r.findSecond()
	r.settle()
}

// retryAcrossDeploy sends each retry to the other release, in both directions.
func retryAcrossDeploy(r *round) {
	before, after := r.only("+old-first"), r.only("+new-first")
	before.first = r.findInstance(r.t, previous, pool{}, nil)
	r.warmUp(before.first)
	after.chargeAndFail()
	after.forEach(func(b *buyer) { b.retry(r.t.Context(), before.first) })
	before.holdAtProvider(r.t.Context())
	before.first.kill()
	before.awaitResponses()
	time.Sleep(lease)
	before.endLeases()
	before.forEach(func(b *buyer) { b.retry(r.t.Context(), r.first) })
	r.settle()
}
