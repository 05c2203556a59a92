//go:build slow

package checkouts

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/tier"
)

const releasedCheckouts = "tests/packages/conformance/released/v0.9.0/"

// 0.10.0 printed the checkouts of 0.9.0 with other Stripe clients.
func TestReleasedStripeClientsKeepWorking(t *testing.T) {
	t.Parallel()
	for language, files := range map[string]struct{ checkout, page, label, fence string }{
		"python": {"python/checkout.py", "docs/tutorial-guard.md", "file provider.py", "python"},
		"node":   {"node/checkout.mjs", "clients/node/docs/stripe.md", "", "js"},
	} {
		if !tier.Includes(language == "node") {
			continue
		}
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			page := run(t, "git", "show", clientapps.FailoverRelease+":"+files.page)
			s := newShop(t, readFile(t, releasedCheckouts+"shop.sql"))
			s.serve(t, language, readFile(t, releasedCheckouts+files.checkout), joinBlocks(t, page, files.label, files.fence))
			require.Equal(t, "201 ordered", s.placeOrder(t, visa).pay("pay"))
			require.Equal(t, "402 unpaid", s.placeOrder(t, secureCard).pay("pay"))
			silent := s.placeOrder(t, visa)
			silent.loseCharge()
			require.Equal(t, ordered, silent.settle())
		})
	}
}

// Stripe refuses every charge of the clients that 0.9.0 printed. The manual's one deletion must repair them.
func TestReleasedStripeClientsNeedOneDeletion(t *testing.T) {
	t.Parallel()
	for language, files := range map[string]struct{ row, checkout, client string }{
		"python": {"Python", "python/checkout.py", "python/stripe_provider.py"},
		"node":   {"Node.js", "node/checkout.mjs", "node/stripe-provider.mjs"},
	} {
		if !tier.Includes(false) {
			continue
		}
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			checkout, client := readFile(t, releasedCheckouts+files.checkout), readFile(t, releasedCheckouts+files.client)
			s := newShop(t, readFile(t, releasedCheckouts+"shop.sql"))
			s.serve(t, language, checkout, client)
			refused := s.placeOrder(t, visa)
			require.Equal(t, "500", refused.pay("pay"))
			require.Empty(t, s.stripe.Trades())
			require.Eventually(t, func() bool {
				return strings.Contains(s.server.ReadLog(), "error_on_requires_action cannot be used")
			}, time.Minute, 20*time.Millisecond)
			s.server.Kill()

			deletion := regexp.MustCompile(`\| ` + files.row + " \\| `(.*error_on_requires_action.*)` \\|").
				FindStringSubmatch(readFile(t, "docs/earlier-releases.md"))
			require.NotNil(t, deletion)
			s.serve(t, language, checkout, strings.Replace(client, deletion[1], "", 1))
			refused.pass(time.Minute)
			require.Equal(t, "201 ordered", refused.pay("pay"))
			require.Equal(t, ordered, refused.settle())
			for _, card := range []string{poorCard, secureCard} {
				p := s.placeOrder(t, card)
				require.Equal(t, "402 unpaid", p.pay("pay"))
				require.Zero(t, p.settle())
			}
			silent := s.placeOrder(t, visa)
			silent.loseCharge()
			require.Equal(t, ordered, silent.settle(), "the look-up still finds a charge")
		})
	}
}
