package cli

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"net/url"
	"path/filepath"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
)

// simulateMerchant starts a separate simulator, with its own keys, for a merchant from the merchants
// file. The simulator copies the shared simulator's options, and runs until ctx ends. The result is the
// merchant's provider settings.
func (s *settings) simulateMerchant(ctx context.Context, merchant string, options pspsim.Options) (map[string]string, error) {
	keys, err := pspsim.LoadOrCreateKeys(filepath.Join(s.dataDir, "keys", fmt.Sprintf("merchant-%.8x", sha256.Sum256([]byte(merchant)))))
	if err != nil {
		return nil, err
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen for the simulator: %w", err)
	}
	server, simulator := options.NotifyURL, "http://"+listener.Addr().String()
	webhook := func(provider string) string { return server + "/webhooks/" + provider + "/" + url.PathEscape(merchant) }
	environment := buildDevEnvironment(keys, simulator, server)
	for _, provider := range providers.Names() {
		environment[providers.Variable(provider, "notify_url")] = webhook(provider)
	}
	// The simulator sends Stripe's webhooks to NotifyURL + "/webhooks/stripe", but this merchant needs them at
	// /webhooks/stripe/MERCHANT. The trailing # turns the simulator's suffix into a URL fragment, which is not sent.
	options.Keys, options.NotifyURL = keys, webhook("stripe")+"#"
	context.AfterFunc(ctx, simulate(listener, options, options.Logger))
	options.Logger.InfoContext(ctx, "simulating a merchant's providers", "merchant", merchant, "address", simulator)
	return environment, nil
}

// buildDevEnvironment returns the provider settings of every simulated account.
func buildDevEnvironment(keys *pspsim.Keys, simulator, server string) map[string]string {
	environment := keys.Environment(simulator, server)
	environment["PAYONCE_ALIPAY_LINK_LIFETIME"] = "30m"
	environment["PAYONCE_ALIPAY_NOTIFY_URL"] = server + "/webhooks/alipay"
	return environment
}
