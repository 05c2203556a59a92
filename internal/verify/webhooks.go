package verify

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// probeTimeout limits the test request to a webhook URL. That request would hang if a firewall dropped its
	// packets.
	probeTimeout = 10 * time.Second
	// firstDeliveryTimeout is how long to wait for the server's first try at sending a merchant webhook. If there is
	// no try by then, the merchant is assumed to have no webhook endpoint.
	firstDeliveryTimeout = 3 * time.Second
)

func (r *run) awaitPaymentWebhook(ctx context.Context) Step {
	if r.plan.PaymentCode != nil {
		return notApplicable("the provider sends none for a payment code")
	}
	step := r.awaitWebhook(ctx, r.WebhookTimeout, psp.EventPaid, psp.EventFinished)
	if r.notified = step.Status == Passed; step.Status == NotChecked {
		return r.explainMissingWebhook(ctx)
	}
	return step
}

func (r *run) awaitRefundWebhook(ctx context.Context) Step {
	timeout := r.WebhookTimeout
	if r.plan.NoRefundWebhook != "" || !r.notified && r.plan.PaymentCode == nil {
		timeout = 0
	}
	switch step := r.awaitWebhook(ctx, timeout, psp.EventRefundFull, psp.EventRefundPartial); {
	case step.Status != NotChecked:
		return step
	case r.plan.NoRefundWebhook != "":
		return notApplicable(r.plan.NoRefundWebhook)
	case r.plan.PaymentCode != nil:
		return r.explainMissingWebhook(ctx) // This is the run's first webhook, so diagnose the path.
	case !r.notified:
		return dependsOnEarlier
	}
	return failed("none arrived, although the payment's did", Problem{
		Do: "enable refund events in the provider's console, and look for \"webhook\" in the server's log. --webhook-timeout waits longer",
	})
}

// awaitWebhook waits for a provider webhook, and returns NotChecked if none arrives in time.
func (r *run) awaitWebhook(ctx context.Context, timeout time.Duration, events ...psp.Event) Step {
	arrived, err := poll(ctx, serverInterval, timeout, func() (bool, error) {
		h, err := r.records.readHistory(ctx, r.charge.OrderID)
		return h.hasWebhook(events), err
	})
	switch {
	case err != nil:
		return failedWith("the order's journal could not be read", err)
	case !arrived:
		return notChecked("none has arrived")
	}
	return passed("the server received and verified it")
}

// explainMissingWebhook finds out whether a webhook can reach the server. The webhook URLs are
// probed only after a webhook is missing. An earlier probe could raise a false alarm, because a machine often cannot
// reach its own public address although the provider can.
func (r *run) explainMissingWebhook(ctx context.Context) Step {
	ifRejected := `If the server's log says "webhook refused", ` + r.plan.WebhookAdvice
	step := failed(fmt.Sprintf("none arrived within %s; the order was paid without it", r.WebhookTimeout))
	for _, url := range r.plan.WebhookURLs {
		probing, cancel := context.WithTimeout(ctx, probeTimeout)
		got, err := exchange(probing, http.MethodPost, url, http.Header{"Content-Type": {"application/json"}}, []byte("{}"))
		cancel()
		problem := Problem{Do: "have the provider send its webhooks to this server, and let POST " + r.webhookPath() +
			" through without authentication or a redirect"}
		switch {
		case hasCode(err, "notification_invalid"):
			problem.Detail = url + " leads to a payonce server from this machine"
			problem.Do = "make sure that it is this installation, and that the provider can reach it from the internet. " +
				ifRejected
		case got.status != 0:
			problem.Detail = fmt.Sprintf("%s responds %d, which is not payonce's response to a webhook", url, got.status)
		default:
			problem.Detail = err.Error()
		}
		step.Problems = append(step.Problems, problem)
	}
	if len(step.Problems) == 0 {
		step.Problems = []Problem{{Do: "have the provider send its webhooks to " + r.webhookPath() +
			" at this server's public address. " + ifRejected}}
	}
	return step
}

func (r *run) webhookPath() string {
	if r.listed {
		return "/webhooks/" + r.Provider + "/" + r.records.merchant
	}
	return "/webhooks/" + r.Provider
}

// awaitMerchantWebhooks checks that the shop accepts the test order's webhooks. A shop might reject them because it
// did not create the order. A rejection fails the step, because the payonce server would retry the webhooks forever.
func (r *run) awaitMerchantWebhooks(ctx context.Context) Step {
	var waiting []delivery
	var attempted bool
	isRefused := func(d delivery) bool { return d.LastResult != "" }
	start := time.Now()
	_, err := poll(ctx, serverInterval, r.WebhookTimeout+stepTimeout, func() (bool, error) {
		all, err := r.records.listDeliveries(ctx, r.charge.OrderID)
		attempted = slices.ContainsFunc(all, func(d delivery) bool { return d.Attempts > 0 })
		waiting = slices.DeleteFunc(all, func(d delivery) bool { return d.DeliveredAt != nil || d.WithdrawnAt != nil })
		return len(waiting) == 0 || slices.ContainsFunc(waiting, isRefused) || !attempted && time.Since(start) > firstDeliveryTimeout, err
	})
	switch refused := slices.IndexFunc(waiting, isRefused); {
	case err != nil:
		return failedWith("the order's events could not be read", err)
	case refused >= 0:
		return failed("your shop did not acknowledge an event, which the server keeps retrying", Problem{
			Detail: waiting[refused].Kind + ": " + waiting[refused].LastResult,
			Do:     "have the shop respond with 2xx, and do nothing else, if an event has metadata." + MetadataKey,
		})
	case !attempted:
		return notApplicable("the server has sent none; it does so only with an endpoint for this merchant")
	case len(waiting) > 0:
		return notChecked("the order's events are still on their way")
	}
	return passed("your shop acknowledged the order's events")
}
