// Package stripe charges through Stripe's PaymentIntents.
//
// Stripe does not de-duplicate payments by an order number of ours. Retries are safe because the Idempotency-Key is
// derived from the charge ID or the refund's reference, and because a PaymentIntent can be paid only once.
package stripe

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

// Name is the provider's name in the API.
const Name = "stripe"

// Config is one Stripe account.
type Config struct {
	// SecretKey is the account's secret or restricted key, sk_… or rk_….
	SecretKey string
	// WebhookSecret is the secret (whsec_…) that signs the account's events. During a rotation it holds the old and the
	// new secret, separated by a comma.
	WebhookSecret string
	// BaseURL is empty for Stripe itself, or the address of a simulator.
	BaseURL string
	// Client is http.DefaultClient when nil.
	Client *http.Client
}

// LogValue keeps the secrets out of logs.
func (c Config) LogValue() slog.Value {
	return slog.GroupValue(slog.Bool("live", c.live()), slog.String("base_url", c.BaseURL))
}

// String keeps the secrets out of formatted output.
func (c Config) String() string { return fmt.Sprintf("stripe, live %t, at %q", c.live(), c.BaseURL) }

// GoString keeps the secrets out of %#v output.
func (c Config) GoString() string { return c.String() }

// live reports whether the key's prefix is that of live mode (docs.stripe.com/keys).
func (c Config) live() bool {
	return strings.HasPrefix(c.SecretKey, "sk_live_") || strings.HasPrefix(c.SecretKey, "rk_live_")
}

// test reports whether the key's prefix is that of test mode. This includes the keys of the sandboxes that Stripe's CLI
// creates (docs.stripe.com/cli/sandbox).
func (c Config) test() bool {
	return slices.ContainsFunc([]string{"sk_test_", "rk_test_", "rkcs_test_"}, func(prefix string) bool { return strings.HasPrefix(c.SecretKey, prefix) })
}

// Provider is the Stripe adapter.
type Provider struct {
	client         *sdk.Client
	live           bool
	webhookSecrets []string
	accountID      string // a hash of the key, because a key does not name its account
	// unclaimed means that the key belongs to a sandbox that Stripe's CLI created. Until somebody claims that sandbox,
	// it has no dashboard in which the key can be edited.
	unclaimed bool
	// Stripe has two parameters that restrict a PaymentIntent to cards (see cardLimit). A confirmation token works
	// with only one of them, and does not reveal which, so payonce has to guess. prefersAllowedTypes is the guess for
	// the next token: true for allowed_payment_method_types, false for payment_method_types. When Stripe rejects a
	// token because the guess was wrong, the guess switches to the other parameter.
	prefersAllowedTypes atomic.Bool
}

var _ psp.Provider = (*Provider)(nil)

// New validates the configuration and creates the adapter.
func New(config Config) (*Provider, error) {
	if !config.live() && !config.test() {
		return nil, errors.New("stripe: the secret key is not one that begins with sk_live_, sk_test_, rk_live_, rk_test_ or rkcs_test_")
	}
	secrets := strings.FieldsFunc(config.WebhookSecret, func(r rune) bool { return r == ',' || r == ' ' })
	wrong := func(secret string) bool { return !strings.HasPrefix(secret, "whsec_") || secret == "whsec_" }
	if len(secrets) == 0 || slices.ContainsFunc(secrets, wrong) {
		return nil, errors.New("stripe: the webhook secret is not one that begins with whsec_, or several with commas between")
	}
	address, err := url.Parse(cmp.Or(config.BaseURL, sdk.APIURL))
	if err != nil || address.Scheme == "" || address.Host == "" {
		return nil, errors.New("stripe: the base URL is not an address such as " + sdk.APIURL)
	}
	if config.live() && address.Scheme != "https" {
		return nil, errors.New("stripe: a live secret key is sent over https alone, and the base URL is not https")
	}
	client := psp.NewClient(config.Client)
	client.Transport = wire{next: client.Transport, prefix: strings.TrimSuffix(address.Path, "/")}
	backends := sdk.NewBackendsWithConfig(&sdk.BackendConfig{
		URL: sdk.String(address.Scheme + "://" + address.Host), HTTPClient: client, MaxNetworkRetries: sdk.Int64(0),
		EnableTelemetry: sdk.Bool(false), LeveledLogger: &sdk.LeveledLogger{Level: sdk.LevelNull},
	})
	return &Provider{
		client: sdk.NewClient(config.SecretKey, sdk.WithBackends(backends)), live: config.live(), webhookSecrets: secrets,
		unclaimed: strings.HasPrefix(config.SecretKey, "rkcs_test_"),
		accountID: fmt.Sprintf("key hash %.6x", sha256.Sum256([]byte(config.SecretKey))),
	}, nil
}

// Name implements psp.Provider.
func (p *Provider) Name() string { return Name }

const idempotencyKey = "Idempotency-Key"

// wire is the SDK's transport. It adds the base URL's path, which the SDK does not support.
//
// It also keeps net/http from resending a POST when the connection breaks, because only the caller may decide to
// retry. net/http resends a POST that has the header "Idempotency-Key", but its check is case-sensitive. So wire
// renames the header to "idempotency-key", which makes no difference to Stripe.
type wire struct {
	next   http.RoundTripper
	prefix string
}

func (w wire) RoundTrip(request *http.Request) (*http.Response, error) {
	if err := waitForRateLimit(request.Context()); err != nil {
		return nil, err
	}
	request = request.Clone(request.Context())
	request.URL.Path = w.prefix + request.URL.Path
	if key, ok := request.Header[idempotencyKey]; ok {
		delete(request.Header, idempotencyKey)
		request.Header[strings.ToLower(idempotencyKey)] = key
	}
	return w.next.RoundTrip(request)
}
