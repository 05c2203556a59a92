//go:build slow

package pspsim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
)

// Stripe's library for Node.js runs its usual flows against the simulator, with
// only its address changed.
func TestStripeForNode(t *testing.T) {
	t.Parallel()
	events, err := freeport.Address(t.Context())
	require.NoError(t, err)
	f := setup(t, pspsim.Options{NotifyURL: "http://" + events})
	drives(t, "sdks-cards", "stripe.js", 10, "SIMULATOR="+f.url, "EVENTS="+events, "STRIPE_SECRET_KEY="+f.keys.StripeSecretKey,
		"STRIPE_WEBHOOK_SECRET="+f.keys.StripeWebhookSecret, "API_VERSION=2026-05-27.dahlia")
}

// The library jose creates and verifies 2C2P's tokens, and their content is
// compared with the documented formats.
func TestTwoCTwoPByJose(t *testing.T) {
	t.Parallel()
	events, err := freeport.Address(t.Context())
	require.NoError(t, err)
	f := setup(t, pspsim.Options{NotifyURL: "http://" + events})
	drives(t, "sdks-cards", "2c2p.js", 5, "SIMULATOR="+f.url, "EVENTS="+events, "MERCHANT_ID="+f.keys.TwoCTwoPMerchantID,
		"SECRET_KEY="+f.keys.TwoCTwoPSecretKey, "PRIVATE_KEY="+f.keys.TwoCTwoPMerchantPrivateKey, "PUBLIC_KEY="+f.keys.TwoCTwoPPublicKey)
}
