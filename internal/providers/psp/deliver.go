package psp

import "context"

// Deliverer is a provider that can redirect an Undelivered refund to another account.
type Deliverer interface {
	// Deliver sends the refund to the account that the provider-specific fields name, and returns the
	// refund's new state. If the provider rejects the account, the refund stays Undelivered, and Code and
	// Message give the reason.
	Deliver(ctx context.Context, request RefundRequest, fields map[string]string) Result
}
