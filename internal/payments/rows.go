package payments

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/money"
)

// movementColumns hold a stored movement and, for a refund, its charge. Either may be null.
type movementColumns struct{ row, charge *MovementRow }

// MovementRow is a row of payments.movements.
type MovementRow struct {
	ID             string            `json:"movement_id"`
	Kind           Kind              `json:"kind"`
	OrderID        string            `json:"order_id"`
	ChargeID       string            `json:"of_id"`
	Key            string            `json:"idempotency_key"`
	Provider       string            `json:"provider"`
	Number         *string           `json:"number"`
	Attempt        *int32            `json:"attempt"`
	Method         string            `json:"method"`
	Amount         int64             `json:"amount"`
	Currency       string            `json:"currency"`
	Status         Status            `json:"status"`
	TradeNo        string            `json:"trade_no"`
	Next           map[string]string `json:"next_action"`
	PayableUntil   time.Time         `json:"payable_until"`
	FailureCode    string            `json:"failure_code"`
	FailureMessage string            `json:"failure_message"`
	CreatedAt      time.Time         `json:"created_at"`
	UpdatedAt      time.Time         `json:"updated_at"`
	RetryOf        string            `json:"retry_of"`
	Merchant       string            `json:"merchant"`
	Account        string            `json:"account"`
	Fence          int64             `json:"fence"`
	Inquiries      int               `json:"inquiries"`
	Origin         origin            `json:"origin"`
	Direct         bool              `json:"direct"`
	Debiting       bool              `json:"debiting"`
	Submitted      bool              `json:"submitted"`
	SavedMethod    string            `json:"saved_method"`
	Advice         string            `json:"failure_advice"`
	NeedsBuyer     bool              `json:"needs_buyer"`
	Metadata       map[string]string `json:"metadata"`
	Reason         string            `json:"reason"`
	Unused         bool              `json:"unused"`
	Held           string            `json:"held"`
	AmountUnknown  bool              `json:"amount_unknown"`
	ReportedNumber *string           `json:"reported_number"`
	EarlierSentAt  time.Time         `json:"earlier_sent_at"`
}

func (c *movementColumns) targets() []any { return []any{&c.row, &c.charge} }

func (c *movementColumns) movement() Movement {
	m := c.row.Movement()
	if charge := c.charge.Movement(); charge.ID != "" {
		m.Parent = &charge
	}
	return m
}

// Movement converts the row to a Movement. It returns the zero Movement if r is nil or all its columns were null.
func (r *MovementRow) Movement() Movement {
	if r == nil || r.ID == "" {
		return Movement{}
	}
	sentAt := r.UpdatedAt
	if r.Status == Processing && !r.EarlierSentAt.IsZero() {
		sentAt = r.EarlierSentAt
	}
	return Movement{
		ID: cmp.Or(r.RetryOf, r.ID), Kind: r.Kind, OrderID: r.OrderID, ChargeID: r.ChargeID, Provider: r.Provider,
		Number: numberOf(cmp.Or(r.Number, r.ReportedNumber), r.Provider, r.OrderID, r.Attempt), Method: r.Method,
		Money: money.Money{Amount: r.Amount, Currency: r.Currency}, Status: r.Status, TradeNo: r.TradeNo, Next: r.Next,
		PayableUntil: r.PayableUntil, FailureCode: r.FailureCode, FailureMessage: r.FailureMessage,
		CreatedAt: r.CreatedAt, UpdatedAt: r.UpdatedAt, Debiting: r.Debiting, Submitted: r.Submitted, Manual: r.Origin == manual, Metadata: r.Metadata,
		attemptID: r.ID, Merchant: r.Merchant, Account: r.Account, key: r.Key, origin: r.Origin, fence: r.Fence, direct: r.Direct,
		sentBefore: !r.EarlierSentAt.IsZero(), sentAt: sentAt, Reason: r.Reason, inquiries: r.Inquiries,
		SavedMethod: r.SavedMethod, Advice: r.Advice, NeedsBuyer: r.NeedsBuyer, Unused: r.Unused,
		Held: r.Held, AmountUnknown: r.AmountUnknown,
	}
}

// numberOf returns a row's reference. The oldest rows have none stored. Their reference was the order ID,
// followed at Stripe by a slash and the attempt's number.
func numberOf(number *string, provider, orderID string, attempt *int32) string {
	switch {
	case number != nil:
		return *number
	case provider == "stripe" && attempt != nil:
		return fmt.Sprintf("%s/%d", orderID, *attempt)
	default:
		return orderID
	}
}

// resultRow is one row of payments.movement_result.
type resultRow struct {
	guard         guard.Columns
	maySend       *bool
	number        *string
	at, expiresAt *time.Time
	movement      movementColumns
}

func (r *resultRow) targets() []any {
	return append(append(r.guard.Targets(), &r.maySend, &r.number, &r.at, &r.expiresAt), r.movement.targets()...)
}

func (r *resultRow) result() Result {
	result := resultOf(r.guard.Result())
	result.Movement = r.movement.movement()
	return result
}

// newCharge builds the Movement for an order's first charge. start_charge does not return that row, so it is
// built from the call's parameters.
func (r *resultRow) newCharge(p startChargeParams, metadata map[string]string) Movement {
	charge := Movement{
		ID: p.ChargeID, Kind: Charge, OrderID: p.OrderID, Provider: p.Provider, Number: *r.number, Method: p.Method,
		Money: money.Money{Amount: p.Amount, Currency: p.Currency}, Status: Processing, CreatedAt: *r.at, UpdatedAt: *r.at, Metadata: metadata,
		attemptID: p.ChargeID, Merchant: p.Merchant, Account: p.Account, key: p.Key, direct: p.Direct,
	}
	if r.expiresAt != nil {
		charge.PayableUntil = *r.expiresAt
	}
	return charge
}

// taskRow is one row of payments.task. task is empty if another transaction has locked the attempt.
type taskRow struct {
	task     string
	fence    *int64
	movement movementColumns
}

func (r *taskRow) targets() []any {
	return append([]any{&r.task, &r.fence}, r.movement.targets()...)
}

func resultOf(result guard.Result) Result {
	return Result{Outcome: result.Outcome, Response: result.Response, RetryAfter: result.RetryAfter}
}

// encodeStrings returns JSON for a parameter of type jsonb, or "" if the map is empty.
func encodeStrings(values map[string]string) string {
	if len(values) == 0 {
		return ""
	}
	encoded, _ := json.Marshal(values) // cannot fail for strings
	return string(encoded)
}
