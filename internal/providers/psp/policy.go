package psp

import (
	"errors"
	"net/http"
	"strconv"
	"time"
)

// CloseGrace is how long a charge stays open after its PayableUntil, to allow for a payment in progress and
// for clock skew.
const CloseGrace = 10 * time.Minute

// Policy states what a provider's behavior allows payonce to conclude and to send.
type Policy struct {
	// ChargeWindow and RefundWindow are the in-flight windows. During this time, a direct debit or a refund with an
	// unknown result may still take effect, and "not found" proves nothing.
	ChargeWindow, RefundWindow time.Duration
	// LostRefundWait is how long a refund request may take to reach the provider. It matters after the database has
	// lost commits, when a refund may be in flight although its row is gone. It can be shorter than RefundWindow,
	// which must also cover a provider that completes a failed request later.
	LostRefundWait time.Duration
	// ResendCharge and ResendRefund say that the provider de-duplicates a request by its
	// reference, so that it may be sent again within the window.
	ResendCharge, ResendRefund bool
	// CancelAfter is the age at which the reconciler calls Close for a direct debit whose
	// result is still unknown. Zero: never.
	CancelAfter time.Duration
	// QueryLag is how long a status query may miss a completed direct debit. For this long after the database has lost
	// commits, no direct debit is sent for an order that seems unpaid.
	QueryLag time.Duration
	// BankDebits says that a buyer can use a payment page to start a bank debit, whose money takes days to arrive. No
	// direct debit is sent for an order with such a page until the provider has confirmed that the page is closed.
	BankDebits bool
	// CancelRefunds means that cancelling a charge refunds it if the buyer has paid by the time the cancel arrives.
	// ReportsCancelRefunds means that the provider then sends a webhook for a full refund. `make generate` copies both
	// fields into the SQL function list_providers.
	CancelRefunds, ReportsCancelRefunds bool
	// RefundGap is the least time between two refunds of one payment.
	RefundGap time.Duration
	// FailedRefundsPerSecond is how many refund calls may fail per second before payonce pauses its refund calls. Zero
	// means no limit.
	FailedRefundsPerSecond int
	// QueriesPerSecond limits each server's background calls to one account, such as those of the reconciler and of
	// recovery. Zero means that the provider publishes no limit, so a default applies.
	QueriesPerSecond int
	// Currencies lists every currency that the provider accepts. It is left empty if the provider accepts many.
	Currencies []string
	// ReferenceMethods is for a provider whose reference format depends on the payment method. It names one method for
	// each format other than the default, so that recovery can search for a lost charge in every format.
	ReferenceMethods []string
}

// ErrLookupFailed marks an error of ParseNotification for a webhook that may well be authentic. Parsing it needed a
// call to the provider, which failed, so the webhook should be delivered again.
var ErrLookupFailed = errors.New("a look-up at the provider failed")

// RetryAfter reads a response's Retry-After header, in seconds or as a date. Zero: none.
func RetryAfter(header http.Header) time.Duration {
	value := header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(value); err == nil {
		return max(time.Until(at), 0)
	}
	return 0
}
