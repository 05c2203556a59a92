package psp

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"
)

// Checker is a provider that can be asked whether it takes our settings. All are.
type Checker interface {
	// Check makes one signed call that moves no money and that nobody notices, and tells
	// what is wrong with our settings: nothing where the provider did what was asked and
	// its answer verifies. What the call cannot find out is no trouble.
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
	// What is so, with the provider's own code where it told one.
	What string
	// Do says what to do, and where in the provider's console; empty: what the kind says.
	Do string
}

// TroubleKind is what has to be put right.
type TroubleKind int

const (
	// TroubleOther is an answer that tells nothing about a setting.
	TroubleOther TroubleKind = iota
	// TroubleUnreachable means that there is no connection, or no answer in time.
	TroubleUnreachable
	// TroubleClock means that the provider refuses the time of our signatures.
	TroubleClock
	// TroubleKey means that the provider does not take our key or signature.
	TroubleKey
	// TroubleProviderKey means that the provider's answer does not verify with the key that we have.
	TroubleProviderKey
	// TroubleCertificate means that a certificate is missing, unknown, replaced or too old.
	TroubleCertificate
	// TroubleAccount means that the merchant or application is unknown, or they do not belong together.
	TroubleAccount
	// TroubleContract means that the merchant has not signed up for what was asked for.
	TroubleContract
)

type clockKey struct{}

// WatchClock returns a context for calls to a provider, and a function that tells how far
// the provider's clock is ahead of ours by the last answer; zero where there was none.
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
