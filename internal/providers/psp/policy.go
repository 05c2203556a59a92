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
	// LostRefundWait is how long a refund request may take to reach the provider. After the database has lost commits,
	// a refund whose row is gone may be in flight for this long. RefundWindow can be longer, because it also allows
	// for a provider that responds with an error and completes the refund later.
	LostRefundWait time.Duration
	// ResendCharge and ResendRefund say that the provider de-duplicates charges or refunds by their reference. payonce
	// may then resend such a request during its in-flight window.
	ResendCharge, ResendRefund bool
	// CancelAfter is the age at which the reconciler calls Close for a direct debit whose result is still unknown.
	// Zero means never.
	CancelAfter time.Duration
	// QueryLag is how long it may take until a status query shows a completed direct debit. After the database has
	// lost commits, an order may therefore seem unpaid although it is paid. So payonce waits this long before it sends
	// a direct debit for such an order.
	QueryLag time.Duration
	// BankDebits says that the provider's payment page lets a buyer start a bank debit, whose money takes days to
	// arrive. To avoid a second payment, payonce sends no direct debit for the same order until the provider confirms
	// that the page is closed.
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
	// Currencies lists the only currencies that the provider accepts. When recovery searches for a lost payment in
	// another currency, it skips this provider. With an empty list, recovery searches here for every currency.
	Currencies []string
	// ReferenceMethods is for a provider whose reference format depends on the payment method. Recovery must search
	// for a lost charge in every format. It always tries the default format, and also that of each method listed here.
	ReferenceMethods []string
}

// ErrLookupFailed marks an error of ParseNotification for a webhook that may well be authentic. Parsing it needed a
// call to the provider, which failed, so the webhook should be delivered again.
var ErrLookupFailed = errors.New("a look-up at the provider failed")

// RetryAfter reads a response's Retry-After header, which has seconds or a date. It returns zero if there is no valid
// header.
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
