package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
)

// refundBody is a refund in a response.
type refundBody struct {
	RefundID string          `json:"refund_id"`
	OrderID  string          `json:"order_id"`
	ChargeID string          `json:"charge_id"`
	Provider string          `json:"provider"`
	Status   payments.Status `json:"status"`
	Amount   int64           `json:"amount"`
	Currency string          `json:"currency"`
	TradeNo  string          `json:"trade_no,omitempty"`
	Reason   string          `json:"reason,omitempty"`
	// Manual marks a repayment outside the provider. TradeNo is then the operator's reference.
	Manual bool `json:"manual,omitempty"`
	// FailureCode is the provider's reason.
	FailureCode     string            `json:"failure_code,omitempty"`
	ProviderMessage string            `json:"provider_message,omitempty"`
	CreatedAt       time.Time         `json:"created_at"`
	Metadata        map[string]string `json:"metadata,omitempty"`
}

// postRefund is POST /v1/refunds.
func (api *API) postRefund(w http.ResponseWriter, r *http.Request) {
	request, fields, ok := api.readGuardedRequest(w, r)
	if !ok {
		return
	}
	refund := payments.RefundRequest{
		Guard:    request,
		OrderID:  fields.id("order_id", required),
		RefundID: fields.id("refund_id", optional),
		Amount:   fields.amount(),
		Reason:   fields.text("reason", optional),
		Metadata: fields.metadata(),
	}
	fields.rejectRest()
	if rejected := fields.rejected(); rejected != nil {
		api.replayOrReject(w, r, request, *rejected)
		return
	}
	info := httpserver.InfoOf(r.Context())
	info.OrderID = refund.OrderID
	result, err := api.payments.RefundOrder(r.Context(), refund, Stored)
	if err != nil {
		api.failDatabase(w, r, err)
		return
	}
	api.recordOutcome(info, result.Outcome)
	api.writeResult(w, r, result)
}

func refundBodyOf(refund payments.Movement) refundBody {
	return refundBody{
		RefundID: refund.ID, OrderID: refund.OrderID, ChargeID: refund.ChargeID, Provider: refund.Provider,
		Status: refund.Status, Amount: refund.Money.Amount, Currency: refund.Money.Currency, TradeNo: refund.TradeNo, Manual: refund.Manual,
		Reason: refund.Reason, ProviderMessage: refund.FailureMessage,
		FailureCode: refund.FailureCode, CreatedAt: refund.CreatedAt.UTC(), Metadata: refund.Metadata,
	}
}

// getRefund is GET /v1/refunds/{id}. It returns the current state, not the stored response.
func (api *API) getRefund(w http.ResponseWriter, r *http.Request) {
	if refund, ok := api.findMovement(w, r, payments.Refund); ok {
		writeJSON(w, refundBodyOf(refund))
	}
}

func storedRefund(refund payments.Movement) (guard.Response, error) {
	status, contentType, payload := http.StatusCreated, jsonType, any(refundBodyOf(refund))
	if refund.Status == payments.Failed {
		p := problem{Problem: explainRefundFailure(refund)}
		p.OrderID, p.ChargeID, p.RefundID = refund.OrderID, refund.ChargeID, refund.ID
		p.ProviderCode = refund.FailureCode
		status, contentType, payload = p.Status, httpserver.ProblemType, p
	}
	body, err := json.Marshal(payload)
	if err != nil {
		return guard.Response{}, fmt.Errorf("encode the response for refund %s: %w", refund.ID, err)
	}
	return guard.Response{Status: status, Headers: map[string]string{"Content-Type": contentType}, Body: body}, nil
}

// explainRefundFailure returns the problem for a failed refund. It says whether a new attempt
// may succeed or the failure is final.
func explainRefundFailure(refund payments.Movement) httpserver.Problem {
	provider := providers.Describe(refund.Provider)
	switch remedy := provider.DecideRefundRemedy(refund.FailureCode); {
	case remedy == psp.RetryRefund:
		return refundDeclined.Problem()
	case remedy == psp.FindEarlierRefund:
		return refundNotPossible.Detail("The money may have gone back already, by another refund or a dispute. " +
			"Check the provider's dashboard, and do not repay the buyer in another way.")
	case slices.Contains(provider.RefundFailures[psp.RefundFullOnly], refund.FailureCode):
		return refundNotPossible.Detail("The provider refunds this payment only in full.")
	default:
		return refundNotPossible.Problem()
	}
}
