package psp

import (
	"context"
	"errors"
)

// ErrNotRedirected marks a result of Deliver that only reports a status query, because no redirect was sent.
var ErrNotRedirected = errors.New("no redirect was sent")

// Deliverer is a provider that can redirect an Undelivered refund to another account.
type Deliverer interface {
	// Deliver sends the refund to the account that the provider-specific fields name. The result is one of these:
	//   - Undelivered: the redirect was certainly rejected, and Code and Message give the reason.
	//   - An Err that wraps ErrNotRedirected: the provider did not report the refund as undelivered.
	//   - Pending or Succeeded: the provider accepted the redirect.
	//   - InDoubt: the redirect may have taken effect.
	Deliver(ctx context.Context, request RefundRequest, fields map[string]string) RefundResult
}
