//go:build slow

package shops

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/process"
)

// The commands of docs/reference/client.md run at each provider, and must print what the page shows.
func TestClientGuide(t *testing.T) {
	t.Parallel()
	w := newWorld(t, checkout{})
	for _, provider := range providers.Names() {
		w.run(provider, func(t *testing.T) {
			g := guide{&buyer{world: w}, provider}
			before := len(w.simulator.Ledger())
			g.follow("Running the examples")
			old := g.readOffer("42")
			g.follow("When the cart changes")
			passSecond()
			g.tryToPay(old) // the buyer pays both codes
			g.pay("43")
			w.await("the old order's end", func() bool {
				w.settle()
				return strings.Contains(w.api.Get(t.Context(), "/v1/orders/"+g.name("42")).Body, `"status":"closed"`) ||
					strings.Contains(w.api.Get(t.Context(), "/v1/orders/"+g.name("42")).Body, `"status":"refunded"`)
			})
			w.settle()
			require.EqualValues(t, 800, g.addUpLedger(before), "only the new cart is paid")

			fault := pspsim.Fault{Provider: provider, Op: "refund", Fault: "low_balance"}
			if provider == "stripe" { // which keeps a refund pending while the balance is low
				fault.Fault, fault.Code = "decline", "balance_insufficient"
			}
			require.NoError(t, w.simulator.Arm(fault))
			g.follow("When one line of a cart is sold out")
			w.settle()
			require.EqualValues(t, 500, g.addUpLedger(before))

			g.follow("Reserving stock")
			require.JSONEq(t, `{"charges":[]}`, w.api.Get(t.Context(), "/v1/charges?order_id="+g.name("45")).Body)
			g.pay("44")
			require.EqualValues(t, 5500, g.addUpLedger(before))
		})
	}
}

// guide is a reader of docs/reference/client.md who uses one provider.
type guide struct {
	*buyer
	provider string
}

// name returns the ID that stands for one of the page's orders.
func (g guide) name(number string) string { return g.provider + "-" + number }

// follow runs one section's commands.
func (g guide) follow(heading string) {
	page := readPage(g.t, "docs/reference/client.md")
	_, section, found := strings.Cut(page, "\n## "+heading+"\n")
	require.True(g.t, found, heading)
	section, _, _ = strings.Cut(section, "\n## ")
	section = "```sh\n" + regexp.MustCompile(`(?m)^api\(\).*\n`).FindString(page) + "```\n" + section
	section = strings.NewReplacer(
		"http://127.0.0.1:8080", g.address, "sk_dev_payonce", apiKey, "order-4", g.name("4"),
		"pay-43", g.name("pay"), "teapot", g.name("teapot"),
		`"provider":"alipay",…`, `"provider":"`+g.provider+`",…`, `"provider":"alipay"`, nameProvider(g.provider),
	).Replace(section)
	file := filepath.Join(g.t.TempDir(), "section.md")
	require.NoError(g.t, os.WriteFile(file, []byte(section), 0o600))
	_, err := process.Run(g.t.Context(), "", root+"scripts/follow-page.sh", file)
	require.NoError(g.t, err)
}

// readOffer returns the offer of an order's open charge.
func (g guide) readOffer(number string) offer {
	listed := g.api.Get(g.t.Context(), "/v1/charges?order_id="+g.name(number)).Body
	got := g.api.Get(g.t.Context(), "/v1/charges/"+regexp.MustCompile(`ch_\w+`).FindString(listed))
	require.Equal(g.t, http.StatusOK, got.Status, got)
	return readOffer(got.Body)
}

func (g guide) pay(number string) {
	g.tryToPay(g.readOffer(number))
	g.await("the payment", func() bool {
		return strings.Contains(g.api.Get(g.t.Context(), "/v1/orders/"+g.name(number)).Body, `"deliverable":true`)
	})
}

// addUpLedger returns how much the shop has kept of the ledger's entries, from the given one on.
func (g guide) addUpLedger(first int) (kept int64) {
	for _, entry := range g.simulator.Ledger()[first:] {
		kept += map[string]int64{"charge": entry.Amount, "refund": -entry.Amount}[entry.Kind]
	}
	return kept
}
