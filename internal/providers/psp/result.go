package psp

import (
	"time"

	"github.com/payonce/payonce/internal/money"
)

// Result is a provider's classified response. Its fields are grouped by the verdict and the call to which they apply.
// An adapter sets Verdict, and then the fields of the matching groups. A "charge" below is a result of Charge, Query or
// Close, and a "refund" is one of Refund or QueryRefund.
type Result struct {
	Verdict Verdict

	// Any verdict, from any call:

	// TradeNo is the provider's transaction ID, if it reported one.
	TradeNo string
	// OtherIDs are further IDs that the provider shows for the payment. They only make it searchable, and may be empty.
	OtherIDs []string
	// Mark is the passback metadata that the provider returned, if any.
	Mark Mark
	// Code is the provider's own code, for logs and for the client. If an InDoubt Charge or Refund has a Code, the
	// provider responded. The request is then no longer in flight, so a NotFound from the next query can be trusted.
	Code string
	// Message is the provider's explanation; never a secret.
	Message string
	// RequestID is the provider's ID of the call, which its support asks for.
	RequestID string
	// RetryAfter is how long the provider asked us not to repeat this kind of call.
	RetryAfter time.Duration
	// Spent says that the reference, or the idempotency key derived from it, cannot be used for another try. Once the
	// failure is proven, a retry needs a new attempt with a new reference.
	Spent bool
	// Err is the transport or protocol error behind the verdict, for logs.
	Err error

	// Succeeded, for a charge or a refund:

	// Paid is the amount that the provider reports as paid, or zero if it reports none.
	Paid money.Money

	// Succeeded, for a charge:

	// PaidAt is the payment time, if the provider reports it. If the provider returns no passback metadata, this time
	// is the only way to recognize a payment that another system made under our reference.
	PaidAt time.Time
	// Refunded means that some or all of the charge has been refunded since. RefundedTotal is how much, or zero if the
	// provider does not say.
	Refunded      bool
	RefundedTotal money.Money
	// SavedMethod is the provider's ID of the payment method that was saved for later charges.
	SavedMethod string

	// Pending, for a charge:

	// Next is what the client needs for the next step (code_url, prepay_id, client_secret, payment_url, …).
	Next map[string]string
	// PayableUntil is when Next expires, or zero if that is unknown.
	PayableUntil time.Time
	// Debiting means that a debit is in progress, such as a bank debit or a payment code that awaits the buyer's
	// password. It blocks other charges of the order.
	Debiting bool
	// Prompting means that the buyer is being asked to approve a debit, on a trade that was not known to be a direct
	// debit.
	Prompting bool
	// Submitted means that the buyer has chosen a voucher, a bank transfer or a bank debit, and its money can arrive
	// days after the page has ended.
	Submitted bool

	// Pending, for a refund:

	// Undelivered means that the money has left the merchant but cannot reach the buyer. The provider holds it until
	// the merchant names a destination.
	Undelivered bool

	// Terminal, from Charge or Refund:

	// Ended means that the payment or refund itself has ended, not just that one request was rejected, so no earlier
	// request can change the result. Terminal from a query or from Close is always final in this sense.
	Ended bool

	// Terminal, for a charge:

	// Invalid names the request field that caused Charge's rejection, which is then not a decline of the buyer.
	Invalid *FieldError
	// Advice is the provider's own code for whether to try again.
	Advice string
	// NeedsBuyer means that the card of an off-session charge must not be tried again without the buyer.
	NeedsBuyer bool
	// Reversed means that our cancel or reversal has returned whatever was paid.
	Reversed bool

	// Terminal, for a refund:

	// Again means that the same reference may be resent later, for example once the merchant's balance suffices. A new
	// reference could refund twice.
	Again bool

	// Terminal or Transient, from Charge:

	// BuyerUnseen means that the rejection cannot be about the buyer or the card, because the provider refused our
	// credentials or a call that carries no card. A rate limit does not count.
	BuyerUnseen bool
	// InUse goes with Transient. It means that an unpaid or closed payment with different parameters has this
	// reference, so the charge needs the next reference.
	InUse bool
	// Repeated goes with Spent. It means that the provider has seen this reference before, perhaps for an attempt whose
	// database row was lost. The next reference can be tried at once.
	Repeated bool
	// Fallback goes with Repeated, if the provider has rejected the adapter's preferred parameters. It names the
	// alternative parameters that the next charge should use.
	Fallback string

	// InDoubt, from Charge or Refund:

	// Replayed means that the provider repeated a stored error, so this request started nothing and does not extend the
	// in-flight window.
	Replayed bool
	// Rejected means that the provider has responded to a charge with a client error whose code is unknown. The request
	// is no longer in flight, so "not found" after Policy.QueryLag proves a decline.
	Rejected bool

	// NotFound, from any call:

	// Barred means that no request that is still in flight can move the money.
	Barred bool

	// Any verdict, from Close:

	// Reversible means that Close has only queried the charge's status, because only a reversal can end the charge, and
	// a reversal would also refund a payment. The caller records the reversal and then calls Close again with
	// Trade.Reverse.
	Reversible bool
	// ReversalRefused means that the reversal of Trade.Reverse was not applied and never will be.
	ReversalRefused bool

	// Never set by an adapter:

	// MerchantFault is set by Descriptor.AssignBlame. It means that the provider refused the merchant's account or
	// settings, so other buyers will fail too until a person acts.
	MerchantFault bool
}

// Blame names the request field that caused a rejection. Other results, and an empty field, change nothing.
func (r Result) Blame(field string) Result {
	if r.Verdict == Terminal && field != "" {
		r.Invalid = &FieldError{Field: field, Problem: "was refused by the provider"}
	}
	return r
}
