package psp

import (
	"context"
	"time"
)

// Verifiable is a provider that the command `payonce verify` can test. Every adapter implements it.
type Verifiable interface {
	Provider
	Checker
	// PlanRoundTrip describes a test payment by the given payment method. If method is empty, the adapter chooses the
	// most convenient one.
	PlanRoundTrip(ctx context.Context, method string) RoundTrip
}

// RoundTrip holds the provider-specific details of the test payment that `payonce verify` makes.
type RoundTrip struct {
	// Live means that real money may move. It is false only if the settings are certainly those of a sandbox.
	Live bool
	// The field Paid is the test charge that the buyer pays. Its currency is empty if the user must choose one. The
	// field Unpaid is a second test charge, for the same amount, which is closed without a payment.
	Paid, Unpaid ChargeRequest
	// NeedsShop means that the test payment can be made only in the shop's own app or page, because its charge returns
	// no QR code or link.
	NeedsShop bool
	// PaymentCode is set if the buyer pays by showing a payment code. In that case, the request in the field Paid
	// holds a placeholder instead of a real code.
	PaymentCode *PaymentCodeTest
	// WebhookURLs are where the provider is known to send its webhooks.
	WebhookURLs []string
	// WebhookAdvice says what to change if the payonce server rejects the provider's webhooks.
	WebhookAdvice string
	// Advice says what to change after a charge or refund was rejected with one of these codes.
	Advice map[string]string
	// NoClose, NoRefundWebhook and NoStatement each hold a reason to skip one step of the test: closing a charge,
	// receiving a refund's webhook and downloading a statement, respectively. An empty string does not skip the step.
	NoClose, NoRefundWebhook, NoStatement string
	// DoubtfulList, if set, says why EventLister.ListEvents may fail or miss a payment on this account even with
	// correct settings. If that happens, the step is reported as not checked instead of failed.
	DoubtfulList string
	// StatementAge is how many days old the newest available statement is: 0 for today's, 1 for yesterday's.
	StatementAge int
	// MarkIsOptional means that the response to a status query may lack the mark: the charge ID that payonce sent with
	// the charge.
	MarkIsOptional bool
	Assumptions    []Assumption
}

// PaymentCodeTest describes a payment method that debits the buyer's payment code. Such a method sends no payment
// webhook, and its charges are ended by a reversal.
type PaymentCodeTest struct {
	// Field is the request field that takes the code.
	Field string
	// ReversalWait is how long to wait after a payment before sending its reversal.
	ReversalWait time.Duration
}

// RefundedPayment is a test payment after its full refund.
type RefundedPayment struct {
	// Refund is the refund request, without the provider's ID of the refund.
	Refund RefundRequest
	// Payment is the result of a status query that was made before the refund. The buyer paid between From and Until.
	Payment     ChargeResult
	From, Until time.Time
}

// Assumption is provider behavior that an adapter relies on. `payonce verify` tests it after refunding the test
// payment.
type Assumption struct {
	Name, Claim string
	// Do says which setting to change if the assumption proves false. It is empty if no setting can be the cause.
	Do string
	// Test checks the assumption without moving money. It also returns the response on which its result is based.
	Test func(context.Context, Provider, RefundedPayment) (seen Response, holds bool)
	// Inconclusive maps each response code that neither confirms nor refutes the assumption to an explanation.
	Inconclusive map[string]string
}

// These assumptions are shared by several adapters.
var (
	// AssumePaymentTime checks that the payment time is correct. That time decides whether a payment came before a
	// cancellation.
	AssumePaymentTime = Assumption{
		Name: "payment time", Claim: "the payment's time is read in the right time zone",
		Test: func(_ context.Context, _ Provider, p RefundedPayment) (Response, bool) {
			at := p.Payment.PaidAt
			return p.Payment.Response, at.After(p.From.Add(-2*MaxSkew)) && at.Before(p.Until.Add(2*MaxSkew))
		},
	}
	// AssumeNotFound checks the response to a query for an unknown reference. If a request in doubt never reached the
	// provider, only a "not found" can resolve it.
	AssumeNotFound = Assumption{
		Name: "unknown reference", Claim: `a query for an unused reference returns an authentic "not found"`,
		Test: func(ctx context.Context, provider Provider, _ RefundedPayment) (Response, bool) {
			seen := provider.Query(ctx, Trade{Number: NewProbeReference()})
			return seen.Response, seen.Verdict == NotFound
		},
	}
	// AssumeRefundLookup checks that a refund can be found by our reference, which is all we have if the refund's
	// response was lost.
	AssumeRefundLookup = Assumption{
		Name: "refund query", Claim: "the refund is found by our reference alone",
		Test: func(ctx context.Context, provider Provider, p RefundedPayment) (Response, bool) {
			seen := provider.QueryRefund(ctx, p.Refund)
			return seen.Response, seen.Verdict == Succeeded
		},
	}
	// AssumeRefundedIsPaid checks that a status query still reports a fully refunded payment as paid. Otherwise
	// payonce would conclude that the buyer never paid.
	AssumeRefundedIsPaid = Assumption{
		Name: "refunded payment", Claim: "a fully refunded payment is reported as paid and refunded",
		Test: func(ctx context.Context, provider Provider, p RefundedPayment) (Response, bool) {
			seen := provider.Query(ctx, p.Refund.Trade)
			return seen.Response, seen.Verdict == Succeeded && seen.Refunded
		},
	}
)
