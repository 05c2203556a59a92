//go:build simulation

package simulation

import (
	"io"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

type transport func(*http.Request) (*http.Response, error)

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }

func newClient(t transport) *http.Client { return &http.Client{Transport: t} }

// callsPerAttempt bounds the provider calls for one attempt in one reconciler round.
const callsPerAttempt = 10

func (w *world) callLimit(in *installation) int {
	units := len(in.states) + 1
	if w.hasRecovered() {
		// Recovery makes extra calls: it fetches the provider's list for each day of the recovery window, and queries
		// the trades and events in those lists.
		units += len(in.shops) * (len(w.trades) + len(w.webhooks) + int(clock.Now().Sub(w.start)/day))
	}
	return callsPerAttempt * units
}

// callProvider carries a server's request to the simulated providers, and injects network faults and crashes.
func (w *world) callProvider(s *shop, r *http.Request) (response *http.Response, err error) {
	in := s.installation
	if in.calls++; in.stop != nil && in.calls > w.callLimit(in) {
		w.violatef("unbounded_calls/loop", "%d provider calls in one reconciler round", in.calls)
		w.aborted = true
		in.stop()
		in.halt()
	}
	// The provider and the operation are not known yet, so record the placeholders "provider" and "list". If the
	// operation supports injected faults, pspsim calls Observe, which fills in the real names. Other calls, such as
	// reading a list of payments, keep the placeholders.
	w.recordCall(call{provider: "provider", name: "list", isAboutOrder: true})
	w.calling = r.URL.Path
	defer func() { w.calling = "" }()
	if w.strikes(unreachable) {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	if w.strikes(unavailable) {
		return servertest.Serve(http.HandlerFunc(respondUnavailable), r)
	}
	// After a loss of commits or a failover, do not simulate crashes. Recovery then calls providers from its own
	// goroutines, and a simulated crash freezes only the request's goroutine.
	canCrash := w.cause.request != nil && !w.hasRecovered()
	if canCrash && w.strikes(crashBefore) {
		w.crash()
	}
	disarm := w.aimAtCall()
	w.runAs(cause{shop: s, request: w.cause.request}, func() { response, err = servertest.Serve(w.pspHandler, r) }) //nolint:bodyclose // the caller closes it
	disarm()
	w.checkRetryAfter(s, r, response)
	// WeChat Pay responds 429 if two refunds of one payment come too close together. payonce normally spaces them out,
	// but not in a recovery window. A 429 delays the refund, so set w.leased, the flag that tells checkProgress to let
	// clients wait longer.
	w.leased = w.leased || w.hasRecovered() && response != nil && response.StatusCode == http.StatusTooManyRequests
	if canCrash && w.strikes(crashAfter) {
		w.crash()
	}
	if w.cause.request != nil && w.strikes(webhookFirst) {
		w.flushWebhooks()
	}
	return response, err
}

// respondUnavailable simulates a provider's gateway that fails without forwarding the request. The error body is in
// Stripe's format, which the other adapters cannot parse.
func respondUnavailable(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusServiceUnavailable)
	_, _ = io.WriteString(w, `{"error": {"type": "api_error", "message": "Service unavailable"}}`)
}

// checkRetryAfter checks that the reconciler does not retry a request before the time in the provider's Retry-After.
func (w *world) checkRetryAfter(s *shop, r *http.Request, response *http.Response) {
	in := s.installation
	if in.stop == nil {
		return
	}
	target, now := s.name+r.Method+r.URL.String(), clock.Now()
	if until, ok := in.paused[target]; ok && now.Before(until.end) && now.After(until.start) {
		w.violatef("unbounded_calls/retry_after", "a request was repeated %s before its Retry-After", until.end.Sub(now))
	}
	if response != nil {
		if seconds, err := strconv.Atoi(response.Header.Get("Retry-After")); err == nil {
			in.paused[target] = pause{now, now.Add(time.Duration(seconds) * time.Second)}
		}
	}
}

type pause struct{ start, end time.Time }

// crash simulates a server crash. It blocks the running handler until the end of the simulation run, so that not even
// the handler's deferred calls reach the database.
func (w *world) crash() {
	w.returned <- false
	<-w.over
	runtime.Goexit()
}

// webhook is a provider's event on its way to an installation.
type webhook struct {
	pspsim.Webhook

	name    string
	created time.Time
	// held means that the webhook is delayed until a later step delivers it.
	held, acknowledged bool
}

// webhookLifetime is how long providers keep sending an event.
const webhookLifetime = 3 * day

func (h *webhook) expired() bool { return clock.Now().Sub(h.created) > webhookLifetime }

func (h *webhook) isFor(s *shop) bool { return h.URL == s.notifyURL(h.Provider) }

// Enqueue implements pspsim.Driver.
func (w *world) Enqueue(event pspsim.Webhook) {
	h := &webhook{Webhook: event, name: w.newName("event"), created: clock.Now()}
	if h.held = w.trouble.holds && chance(newRandom(w.seed, h.name), w.holdRate); h.held {
		w.count("fault webhook delayed or lost")
	}
	w.webhooks = append(w.webhooks, h)
}

// flushWebhooks delivers the webhooks that are not held, including any new ones that those deliveries cause.
func (w *world) flushWebhooks() {
	for {
		i := slices.IndexFunc(w.webhooks, func(h *webhook) bool { return !h.held })
		if i < 0 {
			return
		}
		w.deliverWebhook(w.webhooks[i])
	}
}

func (w *world) deliverWebhook(h *webhook) {
	h.held = true
	if w.areWebhooksDown() {
		w.count("fault webhook outage")
		return
	}
	in := w.installations[slices.IndexFunc(w.installations, func(in *installation) bool { return strings.HasPrefix(h.URL, in.url) })]
	in.db.syncClock()
	w.runAs(cause{}, func() {
		var status int
		var acknowledged bool
		w.exposeToFaults(in, func() {
			status, acknowledged = h.Deliver(w.t.Context(), newClient(func(r *http.Request) (*http.Response, error) { return servertest.Serve(in.handler, r) }))
		})
		w.findTrade(h.TradeNo).order.touch()
		if acknowledged && !h.acknowledged {
			w.findTrade(h.TradeNo).reportedAt = clock.Now()
		}
		h.acknowledged = h.acknowledged || acknowledged
		w.notef("webhook %s (%s of %s) to %s: %d", h.name, h.Event, w.findTrade(h.TradeNo).name, strings.Replace(h.URL[len("http://"):], ".invalid/webhooks", "", 1), status)
		w.count("webhook", h.Provider, h.Event)
		if !acknowledged && status != http.StatusServiceUnavailable {
			w.violatef("webhook_rejected/"+h.Provider, "an authentic webhook got %d", status)
		}
	})
	w.recordTransitions(in)
}
