// Package psp defines the interface to payment service providers and the outcomes of their calls.
//
// An adapter only translates; it decides nothing about keys, orders or HTTP. It must get the Verdict right:
// the money moved, certainly did not move, or the outcome is unknown.
package psp

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/payonce/payonce/internal/money"
)

// Verdict is the outcome of a provider call.
type Verdict int

const (
	// InDoubt means that the money may have moved, so a status query must precede any retry. It is the zero
	// value, so that an unclassified response never leads to a second charge.
	InDoubt Verdict = iota
	// Succeeded means that the money moved.
	Succeeded
	// Pending means that the provider is waiting for the buyer or is still processing. A webhook or a status
	// query will report the outcome.
	Pending
	// Terminal is a permanent rejection: no money moved, and a retry would be rejected too.
	Terminal
	// Transient means that no money moved and a retry may succeed.
	Transient
	// NotFound means that a status query found no such transaction.
	NotFound
)

// IsConclusive reports whether a status query or a close got the transaction's state, or "not found".
func (v Verdict) IsConclusive() bool { return v != InDoubt && v != Transient }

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
	// Number is the merchant reference, unique to this charge: out_trade_no at Alipay and WeChat Pay,
	// invoiceNo at 2C2P.
	Number string
	// TryID is the same for all requests that the provider must treat as one. It changes when a reference is sent again
	// after a refusal, so that a provider that stores its responses does not repeat the refusal.
	TryID string
	// Mark is the passback metadata that is sent with the request.
	Mark  Mark
	Money money.Money
	// Subject is what the buyer reads, such as the shop's name.
	Subject string
	// Method is the payment method. Empty means the provider's default.
	Method string
	// Fields are the provider-specific request fields (auth_code, openid, …), as the client sent them.
	Fields map[string]string
	// ExpiresAt is the deadline for paying, if the provider can enforce one. Zero means that the order does
	// not expire.
	ExpiresAt time.Time
	// Fallback is set if this charge replaces an earlier one within the same client request. It is the Result.Fallback
	// of that earlier charge.
	Fallback string
}

// Trade names a charge that may exist at the provider.
type Trade struct {
	// Number is the merchant reference.
	Number string
	Mark   Mark
	Money  money.Money
	// Method is the payment method, as in ChargeRequest.
	Method string
	// Direct is the result of DebitsDirectly for the request. It is false for charges of older versions.
	Direct bool
	// TradeNo is the provider's transaction ID, if it is known.
	TradeNo string
	// StartedAt is when the charge began, by the database's clock. No request was sent earlier. It is needed
	// for providers whose idempotency keys expire.
	StartedAt time.Time
	// SentAt is a time at or after the start of the last attempt to send the charge.
	SentAt time.Time
	// ExpiresAt is as in ChargeRequest.
	ExpiresAt time.Time
	// Reverse allows Close to send a reversal, which the caller has recorded. See Result.Reversible.
	Reverse bool
}

// Result is a provider's classified response.
type Result struct {
	Verdict Verdict
	// Barred applies only to NotFound. It means that no request that is still in flight can move the money.
	Barred bool
	// Undelivered applies only to a Pending refund. It means that the money has left the merchant but cannot reach the
	// buyer. The provider holds it until the merchant names a destination.
	Undelivered bool
	// Again applies only to a Terminal refund. It means that the same reference may be resent later, for example once
	// the merchant's balance suffices. A new reference could refund twice.
	Again bool
	// Ended applies only to Terminal from Charge or Refund. It means that the payment or refund itself has ended, not
	// just that one request was rejected, so no earlier request can change the result. Terminal from a query or from
	// Close is always final in this sense.
	Ended bool
	// Invalid applies only to Terminal from Charge. It names the request field that caused the rejection, which is
	// then not a decline of the buyer.
	Invalid *FieldError
	// BuyerUnseen applies only to a rejected charge. It means that the rejection cannot be about the buyer or the card,
	// because the provider refused our credentials or a call that carries no card. A rate limit does not count.
	BuyerUnseen bool
	// MerchantFault is set by Descriptor.AssignBlame. It means that the provider refused the merchant's account or
	// settings, so other buyers will fail too until a person acts.
	MerchantFault bool
	// Spent says that the reference, or the idempotency key derived from it, cannot be used for another try. Once the
	// failure is proven, a retry needs a new attempt with a new reference.
	Spent bool
	// InUse applies only to Transient from Charge. It means that an unpaid or closed payment with different parameters
	// has this reference, so the charge needs the next reference.
	InUse bool
	// Repeated applies only to Spent from Charge. It means that the provider has seen this reference before, perhaps
	// for an attempt whose database row was lost. The next reference can be tried at once.
	Repeated bool
	// Prompting applies only to a Pending trade that was not known to be a direct debit. It means that the buyer is
	// being asked to approve a debit.
	Prompting bool
	// Fallback applies only to Repeated. It is set if the provider has rejected the adapter's preferred parameters. It
	// names the alternative parameters that the next charge should use.
	Fallback string
	// Replayed applies only to InDoubt. It means that the provider repeated a stored error, so this request started
	// nothing and does not extend the in-flight window.
	Replayed bool
	// Debiting applies only to a Pending charge. It means that a debit is in progress, such as a bank debit or a
	// payment code that awaits the buyer's password. It blocks other charges of the order.
	Debiting bool
	// Submitted applies only to a Pending charge. It means that the buyer has chosen a voucher, a bank transfer or a
	// bank debit, and its money can arrive days after the page has ended.
	Submitted bool
	// Reversed applies only to a Terminal charge. It means that our cancel or reversal has returned whatever was paid.
	Reversed bool
	// Reversible is set by a Close that has only queried the charge's status. It means that only a reversal can end the
	// charge, and a reversal would also refund a payment. The caller records the reversal and then calls Close again
	// with Trade.Reverse.
	Reversible bool
	// ReversalRefused is set only by a Close with Trade.Reverse. It means that the reversal was not applied and never
	// will be.
	ReversalRefused bool
	// Refunded applies only to a Succeeded charge. It means that some or all of the charge has been refunded since.
	// RefundedTotal is how much, or zero if the provider does not say.
	Refunded      bool
	RefundedTotal money.Money
	// Rejected applies only to an InDoubt charge. It means that the provider has responded with a client error whose
	// code is unknown. The request is no longer in flight, so "not found" after Policy.QueryLag proves a decline.
	Rejected bool
	// SavedMethod applies only to a Succeeded charge. It is the provider's ID of the payment method that was saved for
	// later charges.
	SavedMethod string
	// Advice applies only to a Terminal charge. It is the provider's own code for whether to try again.
	Advice string
	// NeedsBuyer applies only to a Terminal off-session charge. It means that the card must not be tried again without
	// the buyer.
	NeedsBuyer bool
	// RetryAfter is how long the provider asked us not to repeat this kind of call.
	RetryAfter time.Duration
	// RequestID is the provider's ID of the call, which its support asks for.
	RequestID string
	// TradeNo is the provider's transaction ID, if it reported one.
	TradeNo string
	// OtherIDs are further IDs that the provider shows for the payment. They only make it searchable, and may be empty.
	OtherIDs []string
	// Paid is the amount that the provider reports as paid, or zero if it reports none.
	Paid money.Money
	// Next is what the client needs for the next step (code_url, prepay_id, client_secret, payment_url, …).
	Next map[string]string
	// Code is the provider's own code, for logs and for the client. If an InDoubt Charge or Refund has a Code, the
	// provider responded. The request is then no longer in flight, so a NotFound from the next query can be trusted.
	Code string
	// Message is the provider's explanation; never a secret.
	Message string
	// PaidAt is the payment time, if the provider reports it. If the provider returns no passback metadata, this time
	// is the only way to recognize a payment that another system made under our reference.
	PaidAt time.Time
	// PayableUntil is when Next expires, or zero if that is unknown.
	PayableUntil time.Time
	// Mark is the passback metadata that the provider returned, if any.
	Mark Mark
	// Err is the transport or protocol error behind the verdict, for logs.
	Err error
}

// RefundRequest is one refund. RefundID is the reference that is sent to the provider (out_request_no,
// out_refund_no, …). Requests with the same reference are the same refund.
type RefundRequest struct {
	Trade    Trade
	RefundID string
	// TradeNo is the provider's id of the refund, once it is known.
	TradeNo string
	Money   money.Money
	Reason  string
}

// Event is the kind of a provider webhook.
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
	// EventRefundPending is a refund without a result yet. It can reveal a refund that was made in the provider's
	// dashboard, or whose request payonce has lost.
	EventRefundPending Event = "refund_pending"
	// EventRefundUndelivered is a refund that cannot reach the buyer; see Result.Undelivered.
	EventRefundUndelivered Event = "refund_undelivered"
	// EventDisputeOpened means that the buyer's bank took the money back, which the merchant may contest. It
	// can be reported more than once; DisputeID identifies the dispute.
	EventDisputeOpened Event = "dispute_opened"
	// EventDisputeWon means that the merchant has the money again, and EventDisputeLost that the buyer keeps it.
	EventDisputeWon  Event = "dispute_won"
	EventDisputeLost Event = "dispute_lost"
	// EventFraudWarning means that a dispute is likely, and no money has moved. A refund now can spare the merchant the
	// dispute and its fee.
	EventFraudWarning Event = "fraud_warning"
	// EventBankInquiry means that the buyer's bank asks about the payment, and expects a response by RespondBy. No
	// money has moved.
	EventBankInquiry Event = "bank_inquiry"
	// EventWarningClosed means that the inquiry ended without a dispute.
	EventWarningClosed Event = "warning_closed"
	// EventIdentified reports nothing about a payment except its OtherIDs.
	EventIdentified Event = "identified"
	// EventOther is an authentic but irrelevant webhook. It is acknowledged and changes nothing, so no other
	// field of the Notification is needed.
	EventOther Event = "other"
)

// RefundEvent returns the event that reports a refund with this verdict. It returns false if the verdict does not show
// that a refund exists.
func (v Verdict) RefundEvent() (Event, bool) {
	event, exists := map[Verdict]Event{Succeeded: EventRefundPartial, Pending: EventRefundPending, Terminal: EventRefundFailed}[v]
	return event, exists
}

// Notification is a verified provider webhook about one payment.
type Notification struct {
	Event Event
	// Key identifies the event among all deliveries: two deliveries with one
	// key are one event.
	Key string
	// Number is the merchant reference and Mark the passback metadata. Each is empty if the provider does not
	// return it.
	Number  string
	Mark    Mark
	TradeNo string
	// OtherIDs are as in Result.
	OtherIDs []string
	// SavedMethod is as in Result.
	SavedMethod string
	// Warning applies only to EventOther. It means that the webhook needs a person's attention, and is logged with
	// this text.
	Warning string
	// Money is the order's amount as the provider has it.
	Money money.Money
	// OtherMoney is the same amount in a second currency, if the provider converted it.
	// Either of the two may be the order's.
	OtherMoney money.Money
	// PaidAt is as in Result.
	PaidAt time.Time
	// RefundID is set for refund events. It is the merchant's refund reference, or the provider's ID for a
	// refund made outside payonce.
	RefundID string
	// Debiting applies only to EventWaiting. It means that a debit has begun, as in Result.
	Debiting bool
	// RefundTradeNo is the provider's id of the refund, as in the TradeNo of its Result.
	RefundTradeNo string
	// ReportedAt is the time at which a dispute had the reported state, so that older reports can be ignored. For a
	// refund made in the dashboard, it is the time of the refund, and any refunded total reported later includes that
	// refund.
	ReportedAt time.Time
	// More are further events that the same delivery revealed, each with its own Key.
	More []Notification
	// Refunded is the amount of this refund, and RefundedTotal the sum of all refunds so far. A provider
	// reports one or both.
	Refunded      money.Money
	RefundedTotal money.Money
	// DisputeID is the provider's ID of the dispute or warning. Disputed is the amount that the bank took
	// back, which may differ from the charge.
	DisputeID string
	Disputed  money.Money
	// Reinstated applies only to EventDisputeLost. It is the part of Disputed that the merchant has got back.
	Reinstated money.Money
	// Reason is the provider's own text or code for the cause.
	Reason string
	// RespondBy is the deadline for contesting a dispute. Zero means that it is unknown or that the dispute
	// cannot be contested.
	RespondBy time.Time
	Code      string
}

// Acknowledgement is the exact response that stops a provider from retrying a webhook.
type Acknowledgement struct {
	Status      int
	ContentType string
	Body        []byte
}

// Provider is the adapter of one payment service provider.
//
// Charge, Query, Close, Refund and QueryRefund return no separate error: every failure has a Verdict, and the
// zero Verdict is InDoubt.
type Provider interface {
	// Name is the provider's name in the API: alipay, wechat, stripe, 2c2p.
	Name() string
	// Validate returns a *FieldError for a request that the provider would reject as malformed. It runs
	// before any key is claimed, so the request has no reference yet.
	Validate(ChargeRequest) error
	// Numbers describes the merchant references that the provider accepts for this method.
	Numbers(method string) Numbers
	Policy() Policy
	// DebitsDirectly tells whether this request alone can move money, without the buyer acting
	// on a code or link from the response.
	DebitsDirectly(ChargeRequest) bool
	Charge(context.Context, ChargeRequest) Result
	// Query returns the status of a charge, identified by its merchant reference.
	Query(context.Context, Trade) Result
	// Close makes a charge that is waiting for its buyer unpayable. Only the verdict Terminal confirms the close. A
	// paid charge returns Succeeded. Any other outcome changes nothing, and Close is called again.
	Close(context.Context, Trade) Result
	Refund(context.Context, RefundRequest) Result
	QueryRefund(context.Context, RefundRequest) Result
	// ParseNotification verifies and parses a webhook from its raw body. It returns an error if the webhook
	// is forged, stale or for another account.
	ParseNotification(ctx context.Context, header http.Header, body []byte) (Notification, error)
	// Acknowledge returns the response to a webhook that was processed.
	Acknowledge() Acknowledgement
}

// FieldError names the request field that a provider would refuse.
type FieldError struct {
	Field   string
	Problem string
}

func (e *FieldError) Error() string { return e.Field + " " + e.Problem }

// Blame names the request field that caused a rejection. Other results, and an empty field, change nothing.
func (r Result) Blame(field string) Result {
	if r.Verdict == Terminal && field != "" {
		r.Invalid = &FieldError{Field: field, Problem: "was refused by the provider"}
	}
	return r
}
