package recovery

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// maxUnknown ends a search after this many consecutive references that the provider does not know. Each
	// declined or rejected charge may leave one.
	maxUnknown = 10
	// maxUnknownIfBusy replaces maxUnknown in a request's first search, if the provider's rate limit leaves no room for
	// the further queries. The provider then stays unchecked, so direct debits and refunds wait for a full search.
	maxUnknownIfBusy = 3
	// maxUnknownIfListed replaces maxUnknown for an order that an operator has listed, until its payment is found.
	maxUnknownIfListed = 120
	// widenBy is how many more unknown references each further round of that search allows.
	widenBy = 10
	// maxOrdinal is the most references that one search tries, besides those of the charges in the database.
	maxOrdinal = 250
)

// orderSearch asks all providers about one order, in parallel.
type orderSearch struct {
	*Recovery
	orderLookup

	plan lookupPlan

	mu sync.Mutex
	Lookup
	refunds []foundRefund
	failure string // of the last call that failed
	// prepaid counts, by provider, the calls that the rate limit has already allowed.
	prepaid map[string]int
}

func (o *orderSearch) run(ctx context.Context, installation string) {
	account := o.service.AccountOf(o.merchant)
	lost := payments.Movement{Kind: payments.Charge, OrderID: o.orderID, Money: cmp.Or(o.plan.Money, o.price), Merchant: o.merchant, Account: account}
	o.prepaid = map[string]int{}
	group, began := newGroup(), clock.Now()
	for _, name := range o.service.Providers() {
		if !o.again && o.plan.Unchecked != nil && !slices.Contains(o.plan.Unchecked, name) {
			continue
		}
		lost := lost
		lost.Provider = name
		group.Go(func() error {
			// If this is the order's first search, and a request or the reconciler is waiting for it, skip a provider
			// whose calls have been timing out. Add that provider to o.Unchecked, the list of providers that a later
			// search must query.
			skipped := name == o.except || o.isAwaited() && o.plan.Unchecked == nil && o.pacerOf(account, name).isHanging()
			if skipped || !allHold(func() bool { return o.queryKnown(ctx, name) }, func() bool { return o.searchLost(ctx, installation, lost) }) ||
				o.mayLag(lost, began) {
				o.mu.Lock()
				defer o.mu.Unlock()
				o.Unchecked = append(o.Unchecked, name)
			}
			return nil
		})
	}
	_ = group.Wait() // no function returns an error
}

// allHold runs checks concurrently and reports whether all passed. After one fails, the checks that have not started
// are skipped.
func allHold(checks ...func() bool) bool {
	var failed atomic.Bool
	group := newGroup()
	for _, check := range checks {
		group.Go(func() error {
			if !failed.Load() && !check() {
				failed.Store(true)
			}
			return nil
		})
	}
	_ = group.Wait() // no function returns an error
	return !failed.Load()
}

// mayLag reports whether the search came too early to rule out a lost payment, and must be repeated. A payment can take
// psp.Policy.QueryLag to show in status queries. A search is therefore too early if the order has no known payment and
// the search began less than QueryLag after payonce detected that the database had lost commits.
func (o *orderSearch) mayLag(lost payments.Movement, began time.Time) bool {
	provider, configured := o.service.Provider(lost.Account, lost.Provider)
	if !configured || o.dryRun || o.plan.Window.DetectedAt == nil {
		return false
	}
	lag := provider.Policy().QueryLag
	return lag > 0 && began.Sub(*o.plan.Window.DetectedAt) < lag && !o.hasPayment()
}

// queryKnown queries the provider about the order's charges that are still in the database. Their rows may be out of
// date: for example, the commit that marked one as paid may be lost. It returns false if the provider must be queried
// again.
func (o *orderSearch) queryKnown(ctx context.Context, provider string) bool {
	for _, row := range o.plan.Charges {
		m := row.Movement()
		if _, configured := o.service.Provider(m.Account, provider); m.Provider != provider || !configured || m.HasGivenUpReference() {
			continue
		}
		list, _ := o.findEventList(m.Account, provider)
		if list.required && !o.dryRun && !o.awaitList(ctx, o.plan.Window, list) {
			return false
		}
		var responded bool
		switch {
		case m.Status == payments.Succeeded:
			responded = o.listRefunds(ctx, m)
		case list.debits != nil && o.mayHaveLostResend(m):
			responded = o.stopLostResend(ctx, m)
		default:
			responded = o.query(ctx, m, false) != psp.InDoubt
		}
		if !responded {
			return false
		}
	}
	return true
}

// searchLost looks for charges whose rows were lost, by querying each reference that the order may have used. Some
// providers, such as Stripe, have no references that can be computed from the order ID. For those, it waits for the
// provider's event list instead. Queries are preferred because a list may be incomplete: Alipay's may lack payments
// that were settled to a bank account.
func (o *orderSearch) searchLost(ctx context.Context, installation string, lost payments.Movement) bool {
	provider, configured := o.service.Provider(lost.Account, lost.Provider)
	if !configured {
		return true
	}
	policy := provider.Policy()
	if currency := lost.Money.Currency; currency != "" && len(policy.Currencies) > 0 && !slices.Contains(policy.Currencies, currency) {
		return true
	}
	list, hasList := o.findEventList(lost.Account, lost.Provider)
	if provider.Numbers("").Max == 0 {
		return !hasList || o.dryRun || o.awaitList(ctx, o.plan.Window, list)
	}

	verdicts := map[string]psp.Verdict{}
	for _, row := range o.plan.Charges {
		if m := row.Movement(); m.Provider == lost.Provider && m.Account == lost.Account {
			verdicts[m.Number] = psp.Pending
		}
	}
	prefix := o.service.NumberPrefixes()[lost.Account]
	lost.ID = payments.NewChargeID(installation, prefix, o.merchant, o.orderID, "")
	forms := listReferenceForms(provider, prefix, lost)
	listUnasked := func(allowed int) []lostReference { return o.listUnasked(lost, forms, verdicts, allowed) }
	allowed, hasRoom := maxUnknown, o.prepay(lost, len(listUnasked(maxUnknown))-len(listUnasked(maxUnknownIfBusy)))
	if !hasRoom && o.cause == forRequest && o.plan.Unchecked == nil {
		allowed = maxUnknownIfBusy
	}
	// The search ends after the allowed number of consecutive references that the provider does not know. Each round
	// queries the new references concurrently. If the provider knows one of them, another round follows.
	var recording sync.Mutex
	for {
		var round []func() bool
		for _, reference := range listUnasked(allowed) {
			round = append(round, func() bool {
				verdict := o.query(ctx, reference.charge, reference.derived)
				recording.Lock()
				defer recording.Unlock()
				verdicts[reference.charge.Number] = verdict
				return verdict != psp.InDoubt
			})
		}
		switch {
		case !allHold(round...):
			return false
		case len(round) > 0:
		case o.plan.Listed && !hasList && allowed < maxUnknownIfListed && !o.hasListedPayment():
			allowed = min(allowed+widenBy, maxUnknownIfListed)
		default:
			return allowed >= maxUnknown
		}
	}
}

// lostReference is a reference that a lost charge may have used. derived is as in orderSearch.query.
type lostReference struct {
	charge  payments.Movement
	derived bool
}

// listUnasked returns the references that have no verdict yet, up to the allowed number of unknown ones in a row.
func (o *orderSearch) listUnasked(
	lost payments.Movement, forms []referenceForm, verdicts map[string]psp.Verdict, allowed int,
) (unasked []lostReference) {
	assumed := maps.Clone(verdicts)
	for _, form := range forms {
		lost.Method = form.method
		for ordinal, unknown := 1, 0; unknown < allowed && ordinal <= len(o.plan.Charges)+maxOrdinal; ordinal++ {
			if lost.Number = form.first; ordinal > 1 || form.first == "" {
				lost.Number = payments.DeriveReference(form.stem, lost.ID, ordinal)
			}
			if _, asked := assumed[lost.Number]; !asked {
				assumed[lost.Number] = psp.NotFound
				unasked = append(unasked, lostReference{lost, lost.Number != form.first})
			}
			if unknown++; assumed[lost.Number] != psp.NotFound {
				unknown = 0
			}
		}
	}
	return unasked
}

// mayHaveMissed reports whether the search found nothing, although a provider without an event list may have a payment
// under a reference that it did not reach.
func (o *orderSearch) mayHaveMissed() bool {
	account := o.service.AccountOf(o.merchant)
	return len(o.Payments) == 0 && slices.ContainsFunc(o.service.ProvidersOf(account), func(provider string) bool {
		_, hasList := o.findEventList(account, provider)
		return !hasList
	})
}

// hasPayment reports whether the search or the database has a payment that is provably the order's.
func (o *orderSearch) hasPayment() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.Payments, func(p FoundPayment) bool { return p.Verified }) ||
		slices.ContainsFunc(o.plan.Charges, func(row *payments.MovementRow) bool { return row.Status == payments.Succeeded })
}

// hasListedPayment reports whether a payment is known to predate the loss. One under a stored charge that was unpaid
// until now does not count, because it may be the buyer's second payment.
func (o *orderSearch) hasListedPayment() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.plan.Explained || slices.ContainsFunc(o.Payments, func(p FoundPayment) bool {
		return p.Verified && !slices.ContainsFunc(o.plan.Charges, func(row *payments.MovementRow) bool {
			return row.Movement().ID == p.charge.ID
		})
	})
}

// referenceForm describes the references that an order's first, second and later charges may have used. For example:
//   - With first "order1" and stem "order1_", they are "order1", "order1_<hash 2>", "order1_<hash 3>" and so on.
//   - If first is empty, they are "order1_<hash 1>", "order1_<hash 2>" and so on.
//
// payments.DeriveReference appends the hashes.
type referenceForm struct{ method, first, stem string }

func listReferenceForms(provider psp.Provider, prefix string, lost payments.Movement) (forms []referenceForm) {
	for _, method := range append([]string{""}, provider.Policy().ReferenceMethods...) {
		numbers := provider.Numbers(method)
		first, stem := numbers.For(prefix, lost.OrderID, lost.ID)
		forms = append(forms, referenceForm{method, first, stem})
		if numbers.DerivedDebits {
			forms = append(forms, referenceForm{method, "", stem})
		}
	}
	return forms
}

// prepay reserves further calls to the provider of m, if its rate limit has room to spare.
func (o *orderSearch) prepay(m payments.Movement, calls int) bool {
	if !o.pacerOf(m.Account, m.Provider).takeSpare(calls) {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.prepaid[m.Provider] += calls
	return true
}

func (o *orderSearch) usePrepaid(provider string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.prepaid[provider] == 0 {
		return false
	}
	o.prepaid[provider]--
	return true
}

func (o *orderSearch) awaitTurn(ctx context.Context, m payments.Movement) bool {
	if o.usePrepaid(m.Provider) {
		return true
	}
	if o.cause == forRequest {
		return o.pacerOf(m.Account, m.Provider).requests.Wait(ctx) == nil
	}
	return o.service.AwaitTurn(ctx, m.Account, m.Provider)
}

func (o *orderSearch) noteFailure(provider, reason string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failure = provider + ": " + reason
}

// ask makes a status query about m within the provider's rate limit. It skips the query if no time is left.
func (o *orderSearch) ask(ctx context.Context, m payments.Movement, query func() psp.Response) {
	if !o.awaitTurn(ctx, m) {
		return
	}
	began := time.Now()
	found := query()
	responded := found.Verdict.IsConclusive()
	o.pacerOf(m.Account, m.Provider).observe(ctx, began, responded)
	if !responded {
		o.noteFailure(m.Provider, found.Explain().Error())
	}
}

// query asks the provider about the reference of m, and adds any payment that it finds to o.Payments. It returns
// InDoubt if the provider must be queried again.
//
// Set derived if the reference comes from payments.DeriveReference. Only this installation produces such a reference,
// so a payment under it counts as ours even without a mark.
func (o *orderSearch) query(ctx context.Context, m payments.Movement, derived bool) psp.Verdict {
	var found psp.ChargeResult
	o.ask(ctx, m, func() psp.Response {
		found = o.service.QueryCharge(ctx, m)
		return found.Response
	})
	if !found.Verdict.IsConclusive() {
		return psp.InDoubt
	}
	if found.Prompting && derived { // A lost debit of this order can still be paid, so no other may begin.
		o.noteFailure(m.Provider, "a buyer is still being asked to approve "+m.Number)
		return psp.InDoubt
	}
	if found.Mark.ChargeID == "" && derived { // only this installation derives that reference
		found.Mark = m.Trade().Mark
	}
	verified := payments.OwnerDigits(found.Mark.ChargeID) == payments.OwnerDigits(m.ID)
	if found.Verdict == psp.NotFound && found.Barred { // The provider knows the reference: it has an unpaid order.
		return psp.Pending
	}
	if found.Verdict != psp.Succeeded {
		return found.Verdict
	}
	o.mu.Lock()
	o.Payments = append(o.Payments, FoundPayment{m.Provider, m.Number, found.TradeNo, found.Paid, verified, m, found})
	o.mu.Unlock()
	if m.TradeNo, m.Money = found.TradeNo, found.Paid; verified && !o.listRefunds(ctx, m) {
		return psp.InDoubt
	}
	return psp.Succeeded
}
