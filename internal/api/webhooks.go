package api

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/cenkalti/backoff/v7"
	"github.com/gorilla/mux"

	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// maxWebhookBody limits the body of a provider webhook, in bytes.
	maxWebhookBody = 256 << 10
	// webhookWait is how long a webhook is retried while its order is busy. It is short, because a provider waits only
	// a few seconds for the response.
	webhookWait          = 2 * time.Second
	webhookRetryInterval = 100 * time.Millisecond
)

var errOrderBusy = errors.New("another request still works on this order")

// postWebhook is POST /webhooks/{provider}. For a merchant listed in the merchants file, the path ends with
// /{merchant}. It acknowledges a webhook only if the webhook needs no action or has been applied. The provider resends
// a webhook that is not acknowledged.
func (api *API) postWebhook(w http.ResponseWriter, r *http.Request) {
	name := mux.Vars(r)["provider"]
	account, err := url.PathUnescape(mux.Vars(r)["merchant"])
	provider, ok := api.payments.Provider(account, name)
	if err != nil || !ok {
		httpserver.WriteProblem(w, httpserver.NotFound.Problem())
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxWebhookBody))
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		httpserver.WriteProblem(w, httpserver.BodyTooLarge.Problem())
		return
	}
	if err != nil {
		httpserver.WriteProblem(w, httpserver.BodyIncomplete.Problem())
		return
	}
	info := httpserver.InfoOf(r.Context())
	info.Outcome = notificationFailed.Code()
	defer func() { api.payments.Metrics().Notification(name, info.Outcome) }()
	notification, err := provider.ParseNotification(r.Context(), r.Header, body)
	if errors.Is(err, psp.ErrLookupFailed) {
		api.log.WarnContext(r.Context(), "could not apply a webhook; the provider will send it again", "provider", name, "account", account, "error", httpserver.Truncate(err.Error()))
		httpserver.WriteProblem(w, notificationFailed.Problem())
		return
	}
	if err != nil {
		info.Outcome = notificationInvalid.Code()
		api.log.WarnContext(r.Context(), "webhook refused", "provider", name, "account", account, "error", httpserver.Truncate(err.Error()))
		httpserver.WriteProblem(w, notificationInvalid.Problem())
		return
	}
	if notification.Event == psp.EventOther && len(notification.More) == 0 {
		info.Outcome = string(psp.EventOther)
		if notification.Warning != "" {
			api.log.WarnContext(r.Context(), "a webhook needs attention", "provider", name, "account", account, "error", httpserver.Truncate(notification.Warning))
		}
		acknowledge(w, provider)
		return
	}
	info.OrderID = cmp.Or(notification.Mark.OrderID, notification.Number)
	effect, err := api.applyWebhook(r.Context(), account, name, notification)
	if err != nil {
		api.log.ErrorContext(r.Context(), "could not apply a webhook; the provider will send it again", "provider", name, "account", account, "error", err)
	}
	if err == nil {
		info.Outcome = string(effect)
	}
	if err != nil || !effect.Acknowledged() {
		httpserver.WriteProblem(w, notificationFailed.Problem())
		return
	}
	acknowledge(w, provider)
}

// applyWebhook applies a webhook. If another request, such as a refund in flight, is working on the order, it retries
// briefly, because providers count an unacknowledged webhook as a failure.
func (api *API) applyWebhook(ctx context.Context, account, provider string, n psp.Notification) (payments.Effect, error) {
	var effect payments.Effect
	var err error
	_, _ = backoff.Retry(ctx, func() (struct{}, error) {
		effect, err = api.payments.ApplyNotification(ctx, account, provider, n)
		if err == nil && effect == payments.Unclear {
			return struct{}{}, errOrderBusy
		}
		return struct{}{}, nil
	}, backoff.WithBackOff(backoff.NewConstantBackOff(webhookRetryInterval)), backoff.WithMaxElapsedTime(webhookWait))
	return effect, err
}

func acknowledge(w http.ResponseWriter, provider psp.Provider) {
	acknowledgement := provider.Acknowledge()
	w.Header().Set("Content-Type", acknowledgement.ContentType)
	w.WriteHeader(acknowledgement.Status)
	_, _ = w.Write(acknowledgement.Body)
}
