//go:build slow

package shops

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/tests/upgrade"
)

// extractShops returns a folder with a release's examples/checkout, and the files of its tutorial.
func extractShops(t *testing.T, commit string) string {
	folder := t.TempDir()
	_, err := process.Run(t.Context(), root, "sh", "-euc", `
		git archive --output "$1/shops.tar" "$0" go.mod go.sum examples/checkout docs/tutorial-api.md
		tar -xf "$1/shops.tar" -C "$1"`, commit, folder)
	require.NoError(t, err)
	page, err := os.ReadFile(folder + "/docs/tutorial-api.md")
	require.NoError(t, err)
	blocks := regexp.MustCompile("(?s)<!-- file (\\S+) -->\n```python\n(.*?)```")
	for _, block := range blocks.FindAllSubmatch(page, -1) {
		require.NoError(t, os.WriteFile(filepath.Join(folder, string(block[1])), block[2], 0o600))
	}
	return folder
}

// withoutPrefix has instructions that name no flag, because the released shops run without a number prefix.
type withoutPrefix struct{}

func (withoutPrefix) instructions() string { return "tests/payments/shops/doc.go" }

// releasedTutorial is the shop that the tutorial printed at a commit.
type releasedTutorial struct {
	withoutPrefix

	commit string
}

func (r releasedTutorial) prepare(t *testing.T, server *process.Server) {
	folder := extractShops(t, r.commit)
	libraries, err := installLibraries()
	require.NoError(t, err)
	_, port, _ := strings.Cut(server.Listen, ":")
	server.Env = append(server.Env, "PYTHONPATH="+folder+":"+libraries)
	python := filepath.Join(libraries, "../bin/python")
	create := append(append([]string{"env"}, server.Env...), python, "store.py")
	_, err = process.Run(t.Context(), folder, create...)
	require.NoError(t, err)
	server.Command = []string{python, "-m", "uvicorn", "shop:app", "--port", port, "--no-access-log"}
}

func (releasedTutorial) visit(b *buyer) string {
	return "/orders/" + strings.Trim(b.browser.Post(b.t.Context(), "/orders?sku=tea", "", "").Body, `"`)
}

func (releasedTutorial) pay(b *buyer, provider, key string) (offer, apiclient.Response) {
	got := b.browser.Post(b.t.Context(), b.path+"/pay?provider="+provider, key, "")
	return readOffer(got.Body), got
}

func (releasedTutorial) look(b *buyer) apiclient.Response {
	return b.browser.Get(b.t.Context(), b.path)
}

// releasedCheckout is examples/checkout as it was at a commit.
type releasedCheckout struct {
	withoutPrefix

	commit string
}

func (r releasedCheckout) prepare(t *testing.T, server *process.Server) {
	folder := extractShops(t, r.commit)
	_, err := process.Run(t.Context(), folder, "go", "build", "-buildvcs=false", "-ldflags=-w", "./examples/checkout")
	require.NoError(t, err)
	server.Command = []string{folder + "/checkout"}
	server.Env = append(server.Env, "SHOP_LISTEN="+server.Listen, "STRIPE_PUBLISHABLE_KEY=pk_test_1")
}

func (releasedCheckout) visit(b *buyer) string {
	require.Equal(b.t, http.StatusOK, b.browser.Get(b.t.Context(), "/").Status)
	return "/order"
}

func (releasedCheckout) pay(b *buyer, provider, key string) (offered offer, got apiclient.Response) {
	got = b.browser.Post(b.t.Context(), "/pay", key, "way="+strings.Replace(provider, "stripe", "card", 1))
	_ = json.Unmarshal([]byte(got.Body), &offered) // an error has no offer
	return offered, got
}

func (releasedCheckout) look(b *buyer) apiclient.Response {
	return b.browser.Get(b.t.Context(), b.path)
}

// The shops of the last release run unchanged against today's server. Each step runs with all four providers.
func TestReleasedShopsShipOnceOrRefund(t *testing.T) {
	t.Parallel()
	commit := upgrade.Releases[len(upgrade.Releases)-1].Commit
	for name, shop := range map[string]program{
		"tutorial": releasedTutorial{commit: commit}, "checkout": releasedCheckout{commit: commit},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, shop)
			quick, late := w.offerToAll(), w.offerToAll()
			for _, b := range quick {
				require.Equal(t, b.offer, b.click(b.provider, "key"), "a second click gets the same offer")
			}
			w.setStock(len(quick))
			payAll(quick)
			w.settle()
			requireTally(shipped, quick...)
			require.NoError(t, w.simulator.Arm(pspsim.Fault{Provider: "wechat", Op: "refund", Fault: "low_balance"}))
			payAll(late)
			w.settle()
			requireTally(refunded, late...)
			for i := range quick {
				require.Equal(t, "shipped", quick[i].readState())
				require.Contains(t, []string{"sold_out", "refunded"}, late[i].readState())
			}

			disputed := w.newBuyer("stripe")
			disputed.offer = disputed.click("stripe", "key")
			disputed.pay()
			require.NoError(t, w.simulator.Act("stripe", disputed.readOrderID(), "dispute"))
			disputed.awaitInOrder(`"undeliverable_reason":"disputed"`)
			w.settle()
			require.Zero(t, disputed.countAll().shipments)
			require.NoError(t, w.simulator.Act("stripe", disputed.readOrderID(), "dispute_won"))
			disputed.awaitInOrder(`"deliverable":true`)
			w.settle()
			requireTally(shipped, disputed)
			w.requireRepeatsChangeNothing()
		})
	}
}
