package recovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// Recovery reads a provider's events for the period whose commits were lost. listMargin moves the start of that
	// period earlier. This allows for clock skew and for late webhooks: a lost commit may have stored the webhook of
	// an earlier event.
	listMargin = 10 * time.Minute
	// listLease is how long a server's claim to read an event list lasts without renewal. If that server dies, another
	// takes over after this time.
	listLease = 30 * time.Second
	// listRetries is how many times one call is repeated before the failure is recorded for operators.
	listRetries = 4
	// listConcurrency is the number of concurrent list calls. It is enough to reach Stripe's rate limit even if each
	// call takes a second.
	listConcurrency = 16

	findChargeOwnerSQL = `SELECT coalesce(payments.find_charge_owner(p_charge_id => $1::text, p_prefix => $2::text, p_order_id => $3::text), '')`
	isRecordedSQL      = `SELECT payments.is_payment_recorded(p_provider => $1::text, p_account => $2::text, p_number => $3::text)`
	claimListSQL       = `SELECT c.state, coalesce(c.since, 'epoch') FROM payments.claim_list(p_detected_at => $1::timestamptz, p_provider => $2::text,
       p_account => $3::text, p_required => $4::boolean, p_reader => $5::text, p_lease => $6::interval, p_node => $7::text,
       p_lag => $8::interval) AS c`
	reportListSQL = `SELECT payments.report_list(p_detected_at => $1::timestamptz, p_provider => $2::text, p_account => $3::text,
       p_reader => $4::text, p_outcome => $5::text, p_wait => $6::interval, p_error => $7::text, p_node => $8::text)`
)

// eventList is a provider account that can list its events.
type eventList struct {
	psp.EventLister

	account, provider string
	// debits is nil if the provider cannot list its direct debits.
	debits psp.DebitLister
	// required means that this list is the only way to find the account's lost payments. Recovery cannot query them
	// one by one, because this provider's references cannot be derived from an order ID.
	required bool
	// lag is how long the provider may take to add an event to the list. The list must be read once more when that
	// much time has passed since the loss. This is called the final reading.
	lag time.Duration
}

func (l eventList) name() string { return l.provider + "/" + l.account }

func (r *Recovery) findEventList(account, name string) (eventList, bool) {
	provider := r.service.Adapter(account, name)
	lister, ok := provider.(psp.EventLister)
	list := eventList{EventLister: lister, account: account, provider: name}
	if !ok {
		return list, false
	}
	list.required, list.lag = provider.Numbers("").Max == 0, lister.ListLag()
	if list.debits, ok = provider.(psp.DebitLister); ok {
		// A request that began just before the loss can still create a debit until Policy.Deadline has passed.
		list.lag = max(list.lag, r.service.Policy().Deadline)
	}
	if r.listLag != nil {
		list.lag = *r.listLag
	}
	return list, true
}

func (r *Recovery) listEventLists() (lists []eventList) {
	for _, account := range slices.Sorted(maps.Keys(r.service.NumberPrefixes())) {
		for _, name := range r.service.ProvidersOf(account) {
			if list, ok := r.findEventList(account, name); ok {
				lists = append(lists, list)
			}
		}
	}
	return lists
}

// eventLists tracks this server's readings of event lists. Each key consists of a recovery window and a list's name.
type eventLists struct {
	running singleflight.Group
	// progress keeps the position in each list, so that a failed reading can resume. An entry is deleted when its list
	// is finished.
	progress sync.Map // of *psp.ListProgress
	finished sync.Map
}

// awaitList calls startList, and waits at most r.lookupTime for the result. It returns true if the list is
// done: it was read late enough to be complete (see eventList.lag), and its events were applied.
func (r *Recovery) awaitList(ctx context.Context, window lossWindow, list eventList) bool {
	if window.DetectedAt == nil || slices.Contains(window.Listed, list.name()) {
		return true
	}
	ctx, cancel := limitWait(ctx, r.lookupTime)
	defer cancel()
	return awaitReading(ctx, r.startList(window, list))
}

func awaitReading(ctx context.Context, done <-chan singleflight.Result) bool {
	select {
	case result := <-done:
		return result.Val == true
	case <-ctx.Done():
		return false
	}
}

// startList reads a provider's event list in the background, if the list is due and no other server is reading it.
//
// Providers list events with a delay, so the list is complete only if it is read at least list.lag after the loss of
// commits was detected. The channel receives true if the complete list has been read and its events applied.
func (r *Recovery) startList(window lossWindow, list eventList) <-chan singleflight.Result {
	key := fmt.Sprint(window.DetectedAt.UnixMicro(), list.name())
	return r.lists.running.DoChan(key, func() (any, error) {
		if _, finished := r.lists.finished.Load(key); finished {
			return true, nil
		}
		ctx := r.service.Halted()
		applied, err := r.claimList(ctx, key, window, list)
		if err != nil && ctx.Err() == nil {
			r.log.WarnContext(ctx, "could not list a provider's events for recovery, will retry", "provider", list.provider, "account", list.account, "error", err)
		}
		return applied, nil
	})
}

func (r *Recovery) claimList(ctx context.Context, key string, window lossWindow, list eventList) (applied bool, err error) {
	var state string
	var since time.Time
	err = r.service.PatientDatabase().QueryRow(ctx, claimListSQL, window.DetectedAt, list.provider, list.account, list.required, r.id, listLease, window.node, list.lag).
		Scan(&state, &since)
	if state == "finished" || state == "over" {
		r.lists.progress.Delete(key)
	}
	if state == "finished" {
		r.lists.finished.Store(key, true)
	}
	isFinal := state == "claimed"
	if !isFinal && state != "claimed_early" {
		return state == "finished" || state == "read", err
	}

	stored, _ := r.lists.progress.LoadOrStore(key, r.newProgress(list))
	progress, _ := stored.(*psp.ListProgress)
	report := func(outcome string, wait time.Duration, reason string) (held bool, err error) {
		err = r.service.PatientDatabase().QueryRow(ctx, reportListSQL, window.DetectedAt, list.provider, list.account, r.id, outcome, wait, reason, window.node).
			Scan(&held)
		return held, err
	}
	reading, stop := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		defer stop()
		for {
			select {
			case <-reading.Done():
				return
			case <-time.After(listLease / 3):
			}
			if held, err := report("reading", listLease, ""); err == nil && !held {
				return
			}
		}
	})
	err = r.readList(progress.Attach(reading), list, since.Add(-listMargin))
	if err == nil && isFinal && list.debits != nil {
		err = r.stopLostDebits(progress.Attach(reading), window, list, since.Add(-listMargin))
	}
	stop()
	renewing.Wait()
	if err != nil {
		_, errReport := report("failed", progress.RetryAfter(), err.Error())
		return false, errors.Join(err, errReport)
	}
	held, err := report("read", list.lag, "")
	return held && isFinal, err
}

func (r *Recovery) newProgress(list eventList) *psp.ListProgress {
	progress := &psp.ListProgress{IsRecorded: func(ctx context.Context, number string) (recorded bool) {
		return r.service.PatientDatabase().QueryRow(ctx, isRecordedSQL, list.provider, list.account, number).Scan(&recorded) == nil && recorded
	}}
	if !clock.Simulated { // A repeatable run has one call at a time, and no pauses in real time.
		progress.Retries, progress.Concurrency = listRetries, listConcurrency
		progress.AwaitTurn = func(ctx context.Context) bool { return r.service.AwaitTurn(ctx, list.account, list.provider) }
	}
	return progress
}

// readList reads a whole list, and then applies it.
func (r *Recovery) readList(ctx context.Context, list eventList, since time.Time) error {
	var events []psp.Notification
	err := list.ListEvents(ctx, since, func(n psp.Notification) error {
		events = append(events, n)
		return nil
	})
	if err != nil {
		return err
	}
	return r.applyEvents(ctx, list, events)
}

// applyEvents applies a list's events in order, but leaves automatically refunded payments until the end.
//
// Suppose that payment A paid an order, and payonce refunded a second payment B. The first payment that is recorded
// becomes the order's payment, so A must be looked up and recorded before B.
//
// B is recorded as refunded before it is recorded as paid. Otherwise B could trigger a merchant webhook that says that
// the order is paid.
func (r *Recovery) applyEvents(ctx context.Context, list eventList, events []psp.Notification) error {
	installation, err := r.service.InstallationID(ctx)
	if err != nil {
		return err
	}
	automatic := map[string]psp.Notification{}
	for _, event := range events {
		for _, n := range append([]psp.Notification{event}, event.More...) {
			if n.RefundID == "rf_"+payments.DeriveDigits(installation, list.provider, list.account, n.Number) { // see payments.derive_automatic_refund_id
				automatic[n.Number] = n
			}
		}
	}
	for _, last := range []bool{false, true} {
		for _, n := range events {
			refund, excess := automatic[n.Number]
			if excess != last {
				continue
			}
			if excess {
				if err := r.lookUpElsewhere(ctx, list, n.Mark); err != nil {
					return err
				}
			}
			if excess && n.Event == psp.EventPaid {
				refund.Money, refund.PaidAt, refund.More = n.Money, n.PaidAt, nil
				n.More = []psp.Notification{refund}
			}
			if err := r.applyListed(ctx, list, n); err != nil {
				return err
			}
		}
	}
	return nil
}

// applyListed applies one event from a provider's list as if it were a webhook, with one exception.
//
// The exception is a payment with neither our mark nor our prefix. A list has the payments of every system on the
// account, so this one probably belongs to another. It is passed to AdoptPayment, which opens a case only if the
// account has no prefix, and the payment was made in the period whose commits were lost.
func (r *Recovery) applyListed(ctx context.Context, list eventList, n psp.Notification) error {
	prefix := r.service.NumberPrefixes()[list.account]
	hasPrefix := prefix != "" && strings.HasPrefix(n.Number, prefix)
	if n.Event != psp.EventPaid || n.Mark.ChargeID != "" || n.More != nil || hasPrefix {
		return r.applyFound(ctx, list.account, list.provider, n)
	}
	_, err := r.service.AdoptPayment(ctx,
		payments.Movement{Kind: payments.Charge, Provider: list.provider, Account: list.account, Number: n.Number, Money: n.Money},
		psp.ChargeResult{
			Response: psp.Response{Verdict: psp.Succeeded, TradeNo: n.TradeNo, Code: n.Code},
			Paid:     n.Money, PaidAt: n.PaidAt,
		})
	return err
}

// lookUpElsewhere queries every provider except list.provider for the order named in mark.
func (r *Recovery) lookUpElsewhere(ctx context.Context, list eventList, mark psp.Mark) error {
	var merchant string
	err := r.service.PatientDatabase().QueryRow(ctx, findChargeOwnerSQL, mark.ChargeID, r.service.NumberPrefixes()[list.account], mark.OrderID).Scan(&merchant)
	if err == nil && merchant != "" {
		_, err = r.lookUp(ctx, orderLookup{merchant: merchant, orderID: mark.OrderID, cause: forSweep, within: r.lookupTime, except: list.provider})
	}
	return err
}

// ListEvents passes a provider account's events to found, without applying them. It starts a little before since (see
// listMargin). It does nothing if the provider has no event list.
func (r *Recovery) ListEvents(ctx context.Context, account, provider string, since time.Time, found func(psp.Notification) error) error {
	list, ok := r.findEventList(account, provider)
	if !ok {
		return nil
	}
	return list.ListEvents(r.newProgress(list).Attach(ctx), since.Add(-listMargin), found)
}

// applyFound applies an event that was read from the provider, as its webhook would be.
func (r *Recovery) applyFound(ctx context.Context, account, provider string, n psp.Notification) error {
	effect, err := r.service.ApplyNotification(ctx, account, provider, n)
	if err == nil && !effect.Acknowledged() {
		return fmt.Errorf("event %s has to wait for an unresolved attempt", n.Key)
	}
	return err
}
