package psp

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"
)

// Checker is a provider that can test its configuration. Every adapter implements it.
type Checker interface {
	// Check makes a signed call that moves no money and returns the configuration problems that it reveals.
	// It returns none if the call succeeds and its response verifies.
	Check(context.Context) []Trouble
}

// CertificateHolder is a provider whose requests may depend on a certificate that the
// merchant has to renew.
type CertificateHolder interface {
	// CertificateExpiry is zero if the account uses no such certificate.
	CertificateExpiry() time.Time
}

// Trouble is a setting that does not work.
type Trouble struct {
	Kind TroubleKind
	// What describes the problem, with the provider's error code if there is one.
	What string
	// Do describes the fix and where to make it in the provider's console. If it is empty, the kind's default
	// advice applies.
	Do string
}

// TroubleKind is the category of a configuration problem.
type TroubleKind int

const (
	// TroubleOther is a response that does not point to any setting.
	TroubleOther TroubleKind = iota
	// TroubleUnreachable means that the connection failed or timed out.
	TroubleUnreachable
	// TroubleClock means that the provider rejects the timestamp of our signatures.
	TroubleClock
	// TroubleKey means that the provider rejects our key or signature.
	TroubleKey
	// TroubleProviderKey means that the provider's response does not verify with the configured key.
	TroubleProviderKey
	// TroubleCertificate means that a certificate is missing, unknown, replaced or too old.
	TroubleCertificate
	// TroubleAccount means that the merchant or application is unknown, or they do not belong together.
	TroubleAccount
	// TroubleContract means that the merchant has not signed up for the requested product.
	TroubleContract
)

type clockKey struct{}

// WatchClock returns a context for provider calls, and a function that reports how far the provider's clock
// was ahead of ours in the last response, or zero if there was none.
func WatchClock(ctx context.Context) (watched context.Context, ahead func() time.Duration) {
	last := new(atomic.Int64)
	return context.WithValue(ctx, clockKey{}, last), func() time.Duration { return time.Duration(last.Load()) }
}

func readClock(ctx context.Context, response *http.Response) {
	last, watched := ctx.Value(clockKey{}).(*atomic.Int64)
	if !watched || response == nil {
		return
	}
	if theirs, err := http.ParseTime(response.Header.Get("Date")); err == nil {
		last.Store(int64(time.Until(theirs)))
	}
}
