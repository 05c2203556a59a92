//go:build simulation

package simulation

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// The operations of pspsim.
const (
	opCharge = "charge"
	opRefund = "refund"
	opQuery  = "query"
	opClose  = "close"
)

// These faults hit the network or the payonce server. The faults that pspsim injects are in providerFaults.
const (
	unreachable  = "provider_unreachable"
	unavailable  = "gateway_responds_503"
	crashBefore  = "crash_before_call"
	crashAfter   = "crash_after_call"
	webhookFirst = "webhook_before_response"
	responseLost = "response_to_client_lost"
)

var (
	providerFaults = []string{
		"error_before", "error_after", "drop_after", "error_then_apply", "drop_then_apply",
		"rate_limit", "decline", "low_balance", "pending", "rolled_back",
	}
	faultTypes = append([]string{unreachable, crashBefore, crashAfter, webhookFirst, responseLost}, providerFaults...)
)

// trouble is the fault that is injected during one step.
type trouble struct {
	fault string
	// The fault lets the first `skip` calls pass, and then hits the next `times` calls.
	skip, times int
	// aimed matters only for the faults that pspsim injects. If it is true, skip and times count the step's provider
	// calls: skip = 2 and times = 1 hit only the third call. If it is false, skip is ignored, and the fault hits the
	// next `times` calls of each operation, such as charge or refund.
	aimed bool
	// holds is true if the simulated network may delay webhooks during this step.
	holds bool
	// Under a *_then_apply fault, the provider applies the request late. lateness is that delay, as a multiple of the
	// request's in-flight window: 0.5 is halfway through the window, and 2 is long after its end.
	lateness float64
	// window is that request's in-flight window. Observe sets it, and Schedule uses it to compute the delay.
	window time.Duration
}

// armFaults randomly chooses which faults, if any, to inject during the current step. It ignores errors from Arm,
// which rejects a fault that does not fit the operation.
func (w *world) armFaults(r *rand.Rand) {
	w.trouble = trouble{holds: true}
	if !chance(r, w.faultRate) {
		return
	}
	fault, times := pick(r, w.faults...), pick(r, 1, 1, 2, 50)
	if other := newRandom(w.seed, w.step, "other fault"); w.ending != refundsRetried && chance(other, 0.4) {
		w.trouble = trouble{fault: pick(other, append([]string{unavailable}, databaseFaults...)...), holds: true, skip: pick(other, 0, 0, 1, 1, 2, 3, 5, 6, 7), times: 1}
		return
	}
	w.trouble = trouble{
		fault: fault, holds: true, skip: pick(r, 0, 0, 1, 2), times: times, lateness: pick(r, 0.0001, 0.003, 0.02, 0.3, 0.95, 2),
	}
	queryFault, queries := pick(r, "", "", "", "stale", "stale", "error_before", "drop_after", "rate_limit"), pick(r, 1, 2, 50)
	for _, provider := range w.providers {
		for _, op := range []string{opCharge, opRefund, opClose} {
			codes := slices.Concat([]string{""}, psptest.WalletRejections(provider, op),
				psptest.CardRejections(provider, op))
			_ = w.psp.Arm(pspsim.Fault{Provider: provider, Op: op, Fault: fault, Code: pick(r, codes...), Times: times})
		}
		_ = w.psp.Arm(pspsim.Fault{Provider: provider, Op: opQuery, Fault: queryFault, Times: queries, DelayMS: 20_000})
	}
}

func (w *world) disarmFaults() {
	w.trouble = trouble{}
	w.psp.Disarm()
}

// isDue counts a call that the fault could hit, and reports whether the fault hits this one.
func (t *trouble) isDue() bool {
	if t.skip--; t.skip >= 0 || t.times == 0 {
		return false
	}
	t.times--
	return true
}

// strikes reports whether a fault of the network, the database or the server occurs now.
func (w *world) strikes(fault string) bool {
	if w.trouble.fault != fault || !w.trouble.isDue() {
		return false
	}
	w.noteCall(true)
	w.noteFault(fault)
	w.count("fault", fault)
	w.notef("FAULT %s", fault)
	return true
}

func (w *world) noteCall(faulted bool) {
	if sent := w.cause.request; sent != nil {
		sent.calls, sent.faulted = sent.calls+1, sent.faulted || faulted
	}
}

// Observe implements pspsim.Driver.
func (w *world) Observe(provider, op, fault string) {
	w.count("call", provider, op)
	if op == opRefund {
		w.observeDeliveries()
		w.checkOwed()
		for _, t := range w.trades {
			t.wasAnnounced = w.isAnnounced(t.order)
		}
	}
	w.noteCall(fault != "")
	if n := len(w.calls); w.recording && n > 0 {
		w.calls[n-1].provider, w.calls[n-1].name = provider, op
	}
	if fault == "" {
		if op != "statement" {
			w.notef("call %s %s", provider, op)
		}
		return
	}
	w.noteFault(fault)
	w.storedError = w.storedError || provider == stripe && op == opRefund
	w.count("fault", fault, op)
	w.notef("call %s %s: FAULT %s", provider, op, fault)
	if strings.HasSuffix(fault, "_then_apply") {
		w.trouble.window = inFlightWindow(provider, op)
	}
}

// Schedule implements pspsim.Driver.
func (w *world) Schedule(after time.Duration, run func()) {
	next := timer{cause: w.cause, run: run}
	if window := w.trouble.window; window > 0 {
		w.trouble.window = 0
		after = time.Duration(float64(window) * w.trouble.lateness).Round(time.Millisecond)
		next.cause.postponed, next.cause.overdue, next.cause.earlierTrades = true, after > window, len(w.trades)
		next.run = func() {
			w.logf("the provider applies the request of %s ago", after)
			run()
		}
	}
	next.at = clock.Now().Add(after)
	w.timers = append(w.timers, next)
	slices.SortStableFunc(w.timers, func(a, b timer) int { return a.at.Compare(b.at) })
}
