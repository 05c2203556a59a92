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
	// LostRefundWait applies after the database has lost commits. It is how long a refund request whose row was lost
	// may still take to reach the provider. It can be shorter than RefundWindow, which also allows for a provider that
	// completes a failed request later.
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
	// CancelRefunds means that a cancel refunds any payment that exists under its reference when the cancel arrives.
	// ReportsCancelRefunds means that a webhook reports this as a full refund. `make generate` copies both into the SQL
	// function list_providers.
	CancelRefunds, ReportsCancelRefunds bool
	// RefundGap is the least time between two refunds of one payment.
	RefundGap time.Duration
	// FailedRefundsPerSecond limits refund calls while they fail. Zero: no limit.
	FailedRefundsPerSecond int
	// QueriesPerSecond limits the reconciler's calls, per server. Zero: the provider publishes none.
	QueriesPerSecond int
	// Currencies are the only ones that the provider accepts. It is empty if the provider accepts many.
	Currencies []string
	// ReferenceMethods lists the payment methods whose merchant references have another format than the default
	// method's, with one method for each format.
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
