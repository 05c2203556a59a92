// Package webhooks credits each Alipay, WeChat Pay and Stripe payment once, with guard.once.
// It imports nothing of payonce, so you can copy it.
package webhooks

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/smartwalle/alipay/v3"
	"github.com/stripe/stripe-go/v85/webhook"
	"github.com/wechatpay-apiv3/wechatpay-go/core/notify"
)

// Payment is a payment that a verified webhook reports. The zero value means that the webhook is about something else.
type Payment struct{ Key, Order string }

// Provider says how to verify and acknowledge a provider's webhooks.
type Provider struct {
	Scope, ContentType, Acknowledgement string
	Verify                              func(*http.Request) (Payment, error)
}

var errOtherAccount = errors.New("the webhook is for another account")

// Receive returns the handler for a provider's webhooks. The handler first verifies a webhook. Then, in one
// transaction, it records the payment with guard.once and credits the order if it is unpaid. It acknowledges the
// webhook only after the commit. A real shop also compares the amount and currency with its order.
func Receive(pool *pgxpool.Pool, provider Provider) http.Handler {
	return http.MaxBytesHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := r.Context()
		payment, err := provider.Verify(r)
		if err != nil {
			http.Error(w, "not verified", http.StatusBadRequest)
			return
		}
		if payment != (Payment{}) {
			err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return credit(ctx, tx, provider.Scope, payment) })
		}
		if err != nil {
			slog.ErrorContext(ctx, "could not credit a payment; the provider will deliver it again", "error", err)
			http.Error(w, "not recorded", http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", provider.ContentType)
		_, _ = io.WriteString(w, provider.Acknowledgement)
	}), 1<<20)
}

// credit credits a new payment to an order that has no credit yet. That check still holds after a key has expired.
func credit(ctx context.Context, tx pgx.Tx, scope string, payment Payment) error {
	var isFirst bool
	err := tx.QueryRow(ctx, "SELECT guard.once($1, $2)", scope, payment.Key).Scan(&isFirst)
	if err != nil || !isFirst {
		return err
	}
	credited, err := tx.Exec(ctx, `INSERT INTO public.credits (order_id)
		SELECT $1::text WHERE NOT EXISTS (SELECT FROM public.credits WHERE order_id = $1)`, payment.Order)
	if err == nil && credited.RowsAffected() == 0 {
		slog.WarnContext(ctx, "the order is already paid; refund this payment if another one paid it",
			"order", payment.Order, "payment", payment.Key)
	}
	return err
}

// Alipay returns the Provider for Alipay. It de-duplicates by trade_no and not by notify_id, because one payment is
// reported under two notify_ids: as TRADE_SUCCESS and as TRADE_FINISHED.
func Alipay(client *alipay.Client, appID string) Provider {
	return Provider{"webhook:alipay", "text/plain", "success", func(r *http.Request) (Payment, error) {
		if err := r.ParseForm(); err != nil {
			return Payment{}, err
		}
		event, err := client.DecodeNotification(r.PostForm)
		switch {
		case err != nil:
			return Payment{}, err
		case event.AppId != appID:
			return Payment{}, errOtherAccount
		case event.TradeStatus != alipay.TradeStatusSuccess && event.TradeStatus != alipay.TradeStatusFinished:
			return Payment{}, nil
		}
		return Payment{event.TradeNo, event.OutTradeNo}, nil
	}}
}

// WeChat returns the Provider for WeChat Pay. It de-duplicates by the transaction_id in the decrypted webhook.
func WeChat(handler *notify.Handler, merchantID string) Provider {
	return Provider{"webhook:wechat", "application/json", `{"code":"SUCCESS"}`, func(r *http.Request) (Payment, error) {
		var trade struct {
			Merchant string `json:"mchid"`
			ID       string `json:"transaction_id"`
			Order    string `json:"out_trade_no"`
		}
		event, err := handler.ParseNotifyRequest(r.Context(), r, &trade)
		if err != nil || event.EventType != "TRANSACTION.SUCCESS" {
			return Payment{}, err
		}
		if trade.Merchant != merchantID {
			return Payment{}, errOtherAccount
		}
		return Payment{trade.ID, trade.Order}, nil
	}}
}

// Stripe returns the Provider for Stripe. It de-duplicates by the event's type and object ID, because two events can
// report the same change.
func Stripe(secret string) Provider {
	return Provider{"webhook:stripe", "text/plain", "", func(r *http.Request) (Payment, error) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return Payment{}, err
		}
		event, err := webhook.ConstructEventWithOptions(body, r.Header.Get("Stripe-Signature"), secret,
			webhook.ConstructEventOptions{IgnoreAPIVersionMismatch: true})
		if err != nil || event.Type != "payment_intent.succeeded" {
			return Payment{}, err
		}
		return Payment{string(event.Type) + ":" + event.GetObjectValue("id"), event.GetObjectValue("metadata", "order_id")}, nil
	}}
}
