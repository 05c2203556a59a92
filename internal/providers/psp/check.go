package psp

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Checker is a provider that can test its configuration. Every adapter implements it.
type Checker interface {
	// Check tries each kind of call that payonce needs, without moving money, and returns the configuration
	// problems that this reveals.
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
	// What is a description of the problem, with the provider's error code if there is one.
	What string
	// Do says how to fix the problem, and where to do that in the provider's console. If Do is empty, the default
	// advice for Kind is shown.
	Do string
	// Affects names the one Function that the problem breaks, such as Charging. It is zero if the problem breaks the
	// whole account. It is also zero if the broken feature has no Function constant.
	Affects Function
	// Code and RequestID are the provider's, if it responded.
	Code, RequestID string
}

// Function is a feature of a provider account that payonce uses, such as charging or refunding.
type Function int

// The functions of an account.
const (
	Charging Function = iota + 1
	Refunding
	ReceivingWebhooks
	ListingEvents
	DownloadingStatements
)

// ProbeSubject is the subject of a charge that is made only for a check, and that no buyer gets to see.
const ProbeSubject = "payonce check, not for payment"

// NewProbeReference returns a merchant reference that names no payment, so that a refund of it moves no money.
func NewProbeReference() string { return "payoncecheck" + strings.ToLower(rand.Text()[:16]) }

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
	// TroubleAccount means that the merchant or application is unknown, or that the application does not belong to the
	// merchant.
	TroubleAccount
	// TroubleContract means that the merchant has not signed up for the requested product.
	TroubleContract
	// TroublePermission means that the key or application may not make a call that payonce needs.
	TroublePermission
	// TroubleWebhook means that the provider's webhooks are not set up to reach payonce.
	TroubleWebhook
	// TroubleUnavailable means that a new account or a sandbox does not offer a feature that payonce uses, although no
	// setting is wrong.
	TroubleUnavailable
)

// MaxSkew is the tolerated difference between our clock and a provider's. It is well below the five minutes at which
// WeChat Pay rejects a signature, and well above the one-second precision of a response's Date header.
const MaxSkew = time.Minute

// RunCheck runs a provider's check, and also compares our clock with the provider's.
func RunCheck(ctx context.Context, checker Checker) []Trouble {
	ctx, last := WatchResponses(ctx)
	troubles := checker.Check(ctx)
	ahead := last().Ahead.Round(time.Second)
	if ahead.Abs() <= MaxSkew {
		return troubles
	}
	skew := Trouble{Kind: TroubleClock, What: fmt.Sprintf("this machine's clock is %s behind the provider's", ahead)}
	if ahead < 0 {
		skew.What = fmt.Sprintf("this machine's clock is %s ahead of the provider's", -ahead)
	}
	// A wrong clock explains a rejected timestamp or signature, so report the clock instead of those problems.
	troubles = slices.DeleteFunc(troubles, func(t Trouble) bool { return t.Kind == TroubleClock || t.Kind == TroubleKey })
	return append([]Trouble{skew}, troubles...)
}

// IsWebhookURL reports whether a URL has the path at which payonce receives a provider's webhooks.
func IsWebhookURL(provider, address string) bool {
	parsed, err := url.Parse(address)
	return err == nil && strings.Contains(parsed.Path+"/", "/webhooks/"+provider+"/")
}

// CheckNotifyURL reports a notify_url setting whose path differs from payonce's webhook path.
func CheckNotifyURL(provider, address string) []Trouble {
	if IsWebhookURL(provider, address) {
		return nil
	}
	trouble := Trouble{
		Kind: TroubleWebhook, Affects: ReceivingWebhooks, What: "no notify URL is set, so no webhook arrives",
		Do: "set " + NameSetting(provider, "notify_url") + " to your server's public address, followed by /webhooks/" + provider,
	}
	if address != "" {
		trouble.What = "the notify URL does not end with /webhooks/" + provider + ", which works only if a reverse proxy rewrites the path"
	}
	return []Trouble{trouble}
}

// NameSetting returns a setting's name for use in advice. It gives both the environment variable and the key in the
// merchants file.
func NameSetting(provider, key string) string {
	return strings.ToUpper("payonce_"+provider+"_"+key) + " (" + key + " in a merchants file)"
}

// Headers holds the clock difference and request ID that were read from the headers of a provider's response.
type Headers struct {
	// Ahead is how far the provider's clock is ahead of ours.
	Ahead     time.Duration
	RequestID string
}

type responseKey struct{}

// WatchResponses returns a context for provider calls, and a function that describes the last response
// received under that context. If calls of WatchResponses are nested, each of them sees the response.
func WatchResponses(ctx context.Context) (watched context.Context, last func() Headers) {
	var latest atomic.Pointer[Headers]
	latest.Store(&Headers{})
	outer, _ := ctx.Value(responseKey{}).(func(Headers))
	return context.WithValue(ctx, responseKey{}, func(response Headers) {
		latest.Store(&response)
		if outer != nil {
			outer(response)
		}
	}), func() Headers { return *latest.Load() }
}

func recordResponse(ctx context.Context, response *http.Response) {
	record, watched := ctx.Value(responseKey{}).(func(Headers))
	if !watched {
		return
	}
	seen := Headers{RequestID: cmp.Or(response.Header.Get("Request-Id"), response.Header.Get("trace_id"))}
	if theirs, err := http.ParseTime(response.Header.Get("Date")); err == nil {
		seen.Ahead = time.Until(theirs)
	}
	record(seen)
}
