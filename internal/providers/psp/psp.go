// Package psp is the small interface that every payment service provider is
// reached through, and the words in which a provider's answer is judged.
//
// An adapter translates; it decides nothing about keys, orders or HTTP. What
// it must get right is the Verdict: whether the money moved, surely did not
// move, or nobody knows yet.
package psp

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/payonce/payonce/internal/money"
)

// Verdict is what a provider's answer means for the money.
type Verdict int

const (
	// InDoubt means that the money may have moved; ask before charging again. It is the
	// zero value, so that an answer nobody classified is never charged twice.
	InDoubt Verdict = iota
	// Succeeded means that the money moved.
	Succeeded
	// Pending means that the trade exists at the provider and waits for the buyer, or
	// the provider is still working; a notification or a query will tell.
	Pending
	// Terminal means refused for good, no money moved, a retry would be refused too.
	Terminal
	// Transient means that the money surely did not move and a later try may succeed.
	Transient
	// NotFound is only from a query: the provider knows no such trade.
	NotFound
)

// String names the verdict as the logs and metrics do.
func (v Verdict) String() string {
	switch v {
	case InDoubt:
		return "in_doubt"
	case Succeeded:
		return "succeeded"
	case Pending:
		return "pending"
	case Terminal:
		return "terminal"
	case Transient:
		return "transient"
	case NotFound:
		return "not_found"
	}
	return fmt.Sprintf("verdict(%d)", int(v))
}

// ChargeRequest is one charge as the provider needs it.
type ChargeRequest struct {
	// Number is ours for the trade, which no other charge has: the out_trade_no
	// (Alipay, WeChat Pay), the invoiceNo (2C2P).
	Number string
	// Mark is given to the provider along with the request.
	Mark  Mark
	Money money.Money
	// Subject is what the buyer reads, such as the shop's name.
	Subject string
	// Method is the provider's way of paying; empty means its default.
	Method string
	// Fields are the provider's own request fields (auth_code, openid, …) as
	// they stood in the request.
	Fields map[string]string
	// ExpiresAt is when the buyer can pay no more, if the provider can see to that; zero:
	// the order has no end.
	ExpiresAt time.Time
}

// Trade names a charge that may exist at the provider.
type Trade struct {
	// Number is ours, as in ChargeRequest.
	Number string
	Mark   Mark
	Money  money.Money
	// Method is the way of paying, as in ChargeRequest.
	Method string
	// Direct is what DebitsDirectly said of the request; false for charges of older versions.
	Direct bool
	// TradeNo is the provider's own number where it is known already.
	TradeNo string
	// StartedAt is when the charge began, by the database's clock: the provider
	// was not asked for it before. Providers that forget an idempotency key need
	// it.
	StartedAt time.Time
	// SentAt is no earlier than the start of the last attempt to send the charge.
	SentAt time.Time
	// ExpiresAt is as in ChargeRequest.
	ExpiresAt time.Time
}

// Result is a provider's answer, judged.
type Result struct {
	Verdict Verdict
	// Barred goes with NotFound: the query also saw to it that no request that is
	// still on its way can move the money.
	Barred bool
	// Underway goes with InDoubt: the provider is still at work on another request to move
	// this money, so that its "no such trade" tells nothing yet.
	Underway bool
	// Undelivered goes with a refund's Pending: the money has left the merchant, cannot
	// reach the buyer, and waits until the merchant tells the provider where to.
	Undelivered bool
	// Again goes with a refund's Terminal: refused for now. The same number may be sent
	// again, such as once there is money in the merchant's account, and a new number may
	// refund twice.
	Again bool
	// Ended goes with Terminal from Charge or Refund: this is the final state of the payment
	// or refund itself, not a rejection of one request, so no earlier request can change it.
	// Terminal from a query or from Close always means that.
	Ended bool
	// Spent says that the reference, or the idempotency key derived from it, cannot be used
	// for another try. Once the failure is proven, a retry is a new attempt.
	Spent bool
	// InUse goes with Transient from Charge: an unpaid or closed trade with other terms has
	// this reference, so the charge needs the next one.
	InUse bool
	// Replayed goes with InDoubt: the provider repeated a stored error, so this request
	// started nothing and does not extend the in-flight window.
	Replayed bool
	// Debiting goes with a charge's Pending: a debit is in progress, such as a bank debit or a
	// payment code that awaits the buyer's password. It blocks other charges of the order.
	Debiting bool
	// Reversed goes with a charge's Terminal: it was paid, and our cancel returned the money.
	Reversed bool
	// Refunded goes with a charge's Succeeded: some or all of it has been refunded since.
	// RefundedTotal is how much, or zero if the provider does not say.
	Refunded      bool
	RefundedTotal money.Money
	// RetryAfter is how long the provider asked us not to repeat this kind of call.
	RetryAfter time.Duration
	// RequestID is the provider's id of the call, which its support asks for.
	RequestID string
	// TradeNo is the provider's number for the trade, where it told one.
	TradeNo string
	// Paid is the amount that the provider says was paid; zero when untold.
	Paid money.Money
	// Next is what the client needs to go on (code_url, prepay_id,
	// client_secret, payment_url, …).
	Next map[string]string
	// Code is the provider's own code, for logs and for the client. A Charge or
	// Refund that is InDoubt with a Code was answered: nothing of it is on its way,
	// so that a NotFound right after it counts.
	Code string
	// Message is the provider's explanation; never a secret.
	Message string
	// PaidAt is when it was paid, where the provider tells: without a mark, only that
	// tells another program's payment under our number.
	PaidAt time.Time
	// PayableUntil is until when the buyer can use Next; zero: untold.
	PayableUntil time.Time
	// Mark is what the provider gave back of ours; empty where it gives none.
	Mark Mark
	// Err is the transport or protocol error behind the verdict, for logs.
	Err error
}

// RefundRequest is one refund. RefundID is the provider's refund number
// (out_request_no, out_refund_no, …): equal numbers are one refund.
type RefundRequest struct {
	Trade    Trade
	RefundID string
	// TradeNo is the provider's id of the refund, once it is known.
	TradeNo string
	Money   money.Money
	Reason  string
}

// Event is what a notification tells.
type Event string

// The events of all providers; not every provider has every one.
const (
	EventWaiting       Event = "waiting"
	EventPaid          Event = "paid"
	EventFinished      Event = "finished"
	EventFailed        Event = "failed"
	EventClosed        Event = "closed"
	EventRefundPartial Event = "refund_partial"
	EventRefundFull    Event = "refund_full"
	EventRefundFailed  Event = "refund_failed"
	// EventRefundUndelivered: see Result.Undelivered.
	EventRefundUndelivered Event = "refund_undelivered"
	// EventDisputeOpened: the buyer's bank took the money back, and the merchant may
	// object. It is told more than once; DisputeID says which dispute it is.
	EventDisputeOpened Event = "dispute_opened"
	// EventDisputeWon: the merchant has the money again. EventDisputeLost: it is gone.
	EventDisputeWon  Event = "dispute_won"
	EventDisputeLost Event = "dispute_lost"
	// EventFraudWarning: a dispute is likely, and no money has moved. A refund now can
	// spare the merchant the dispute and its fee.
	EventFraudWarning Event = "fraud_warning"
	// EventWarningClosed: the inquiry that EventFraudWarning announced ended without a dispute.
	EventWarningClosed Event = "warning_closed"
	// EventOther is authentic and of no interest: it is acknowledged and
	// changes nothing. Nothing else of such a Notification need be set.
	EventOther Event = "other"
)

// Notification is a verified message of the provider about one trade.
type Notification struct {
	Event Event
	// Key identifies the event among all deliveries: two deliveries with one
	// key are one event.
	Key string
	// Number is ours for the trade, and Mark what we gave the provider with it;
	// empty where the provider does not give it back.
	Number  string
	Mark    Mark
	TradeNo string
	// Money is the order's amount as the provider has it.
	Money money.Money
	// OtherMoney is the same amount in a second currency, if the provider converted it.
	// Either of the two may be the order's.
	OtherMoney money.Money
	// PaidAt is as in Result.
	PaidAt time.Time
	// RefundID is set for refund events: the merchant's refund number, or the
	// provider's for a refund that was made past us.
	RefundID string
	// Debiting goes with EventWaiting: a debit has begun, as in Result.
	Debiting bool
	// RefundTradeNo is the provider's id of the refund, as in the TradeNo of its Result.
	RefundTradeNo string
	// ReportedAt is when the reported state of a dispute held. Older reports are ignored.
	// For a dashboard refund it is when the refund was made: a later total includes it.
	ReportedAt time.Time
	// More are further events that the same delivery revealed, each with its own Key.
	More []Notification
	// Refunded is the amount of this refund and RefundedTotal what was given
	// back in all so far; a provider tells one of them or both.
	Refunded      money.Money
	RefundedTotal money.Money
	// DisputeID is the provider's number for the dispute or warning, and Disputed what the
	// bank took back, which may differ from the charge.
	DisputeID string
	Disputed  money.Money
	// Reason is why, in the provider's words.
	Reason string
	// RespondBy is when the merchant can object at the latest; zero: not at all, or untold.
	RespondBy time.Time
	Code      string
}

// Acknowledgement is the answer that stops a provider from sending a
// notification again, to the byte.
type Acknowledgement struct {
	Status      int
	ContentType string
	Body        []byte
}

// Provider is one payment service provider.
//
// Charge, Query, Close, Refund and QueryRefund never return an error beside the
// Result: whatever went wrong has a Verdict, and the zero Verdict is InDoubt.
type Provider interface {
	// Name is the provider's name in the API: alipay, wechat, stripe, 2c2p.
	Name() string
	// Validate refuses a request that the provider would refuse for its form,
	// with a *FieldError, before any key is claimed. It has no number yet.
	Validate(ChargeRequest) error
	// Numbers says which numbers the provider takes for a charge by this method.
	Numbers(method string) Numbers
	Policy() Policy
	// DebitsDirectly tells whether this request alone can move money, without the buyer acting
	// on a code or link from the response.
	DebitsDirectly(ChargeRequest) bool
	Charge(context.Context, ChargeRequest) Result
	// Query asks what became of a trade, by our order number.
	Query(context.Context, Trade) Result
	// Close sees to it that a trade which waits for its buyer can never be paid:
	// Terminal says that, and nothing else does. A trade that was paid is
	// Succeeded. Any other verdict changes nothing, and Close is called again.
	Close(context.Context, Trade) Result
	Refund(context.Context, RefundRequest) Result
	QueryRefund(context.Context, RefundRequest) Result
	// ParseNotification verifies and reads one notification; body is the raw
	// request body. A forged, stale or foreign one is an error.
	ParseNotification(ctx context.Context, header http.Header, body []byte) (Notification, error)
	// Acknowledge is the answer for a notification that took effect.
	Acknowledge() Acknowledgement
}

// FieldError names the request field that a provider would refuse.
type FieldError struct {
	Field   string
	Problem string
}

func (e *FieldError) Error() string { return e.Field + " " + e.Problem }
