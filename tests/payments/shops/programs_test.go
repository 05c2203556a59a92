//go:build slow

package shops

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

const root = "../../../"

// program is one of the shops, with the requests that its page sends.
type program interface {
	// instructions returns the path of the page that says how to start payonce for the shop.
	instructions() string
	// prepare sets the server's command, and creates the tables unless the shop does that when it starts.
	prepare(t *testing.T, server *process.Server)
	// visit opens the shop, and returns the path under which the buyer's order is found.
	visit(b *buyer) string
	pay(b *buyer, provider, key string) (offer, apiclient.Response)
	look(b *buyer) apiclient.Response
}

// offer is where the buyer pays: at a link, or with the client secret of Stripe's form.
type offer struct{ Link, Secret string }

// readOffer returns the offer in one of payonce's charges.
func readOffer(body string) offer {
	var charge struct {
		Next map[string]string `json:"next_action"`
	}
	_ = json.Unmarshal([]byte(body), &charge) // an error has no offer
	return offer{charge.Next["code_url"] + charge.Next["payment_url"], charge.Next["client_secret"]}
}

// nameProvider returns the fields of a charge request that choose a provider.
func nameProvider(provider string) string {
	if provider == "stripe" {
		return `"provider":"stripe","method":"element"`
	}
	return `"provider":"` + provider + `"`
}

func readPage(t *testing.T, path string) string {
	page, err := os.ReadFile(root + path)
	require.NoError(t, err)
	return string(page)
}

// forEachShop runs a test on both shops.
func forEachShop(t *testing.T, test func(*testing.T, *world)) {
	for name, shop := range map[string]program{"tutorial": tutorial{}, "checkout": checkout{}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newWorld(t, shop))
		})
	}
}

type tutorial struct{}

func (tutorial) instructions() string { return "docs/tutorial-api.md" }

var installLibraries = sync.OnceValues(func() (string, error) {
	return process.Run(context.Background(), "", "./install-needs.sh")
})

// readTutorialFiles returns the files that a tutorial tells its reader to save.
func readTutorialFiles(t *testing.T, name string) map[string]string {
	files := map[string]string{}
	blocks := regexp.MustCompile("(?s)<!-- file (\\S+) -->\n```python\n(.*?)```")
	for _, block := range blocks.FindAllStringSubmatch(readPage(t, "docs/"+name), -1) {
		files[block[1]] = block[2]
	}
	return files
}

func (tutorial) prepare(t *testing.T, server *process.Server) {
	folder := t.TempDir()
	for name, code := range readTutorialFiles(t, "tutorial-api.md") {
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), []byte(code), 0o600))
	}
	libraries, err := installLibraries()
	require.NoError(t, err)
	python := filepath.Join(libraries, "../bin/python")
	host, port, _ := strings.Cut(server.Listen, ":")
	server.Command = []string{python, "-m", "uvicorn", "shop:app", "--host", host, "--port", port, "--no-access-log"}
	server.Env = append(server.Env, "PYTHONPATH="+folder+":"+libraries)
	create := exec.CommandContext(t.Context(), python, filepath.Join(folder, "store.py"))
	create.Env = server.Env
	output, err := create.CombinedOutput()
	require.NoError(t, err, "%s", output)
}

func (tutorial) visit(b *buyer) string {
	got := b.browser.Post(b.t.Context(), "/orders?sku=tea", "", "")
	require.Equal(b.t, http.StatusOK, got.Status, got)
	return "/orders/" + strings.Trim(got.Body, `"`)
}

func (tutorial) pay(b *buyer, provider, key string) (offer, apiclient.Response) {
	got := b.browser.Post(b.t.Context(), b.path+"/pay?provider="+provider, key, "")
	return readOffer(got.Body), got
}

func (tutorial) look(b *buyer) apiclient.Response { return b.browser.Get(b.t.Context(), b.path) }

type checkout struct{}

func (checkout) instructions() string { return "examples/checkout/README.md" }

func (checkout) prepare(t *testing.T, server *process.Server) {
	binary := filepath.Join(t.TempDir(), "checkout")
	_, err := process.Run(t.Context(), root, "go", "build", "-buildvcs=false", "-ldflags=-w", "-o", binary,
		"./examples/checkout")
	require.NoError(t, err)
	server.Command = []string{binary}
	server.Env = append(server.Env, "SHOP_LISTEN="+server.Listen, "STRIPE_PUBLISHABLE_KEY=pk_test_1")
}

func (checkout) visit(b *buyer) string {
	got := b.browser.Get(b.t.Context(), "/")
	require.Equal(b.t, http.StatusOK, got.Status, got)
	return "/order"
}

func (checkout) pay(b *buyer, provider, key string) (offer, apiclient.Response) {
	got := b.browser.Post(b.t.Context(), "/pay", key, "way="+strings.Replace(provider, "stripe", "card", 1))
	var offered offer
	_ = json.Unmarshal([]byte(got.Body), &offered) // an error has no offer
	return offered, got
}

func (checkout) look(b *buyer) apiclient.Response { return b.browser.Get(b.t.Context(), b.path) }

// The pay route, sync and the webhook are what a reader has to understand and copy.
func TestTutorialsPaymentCodeIsShort(t *testing.T) {
	t.Parallel()
	code := regexp.MustCompile(`(?s)@app\.post.*def sync.*"/webhook".*?\n\n@app\.get`).
		FindString(readTutorialFiles(t, "tutorial-api.md")["shop.py"])
	require.NotEmpty(t, code)
	lines := regexp.MustCompile(`(?m)^.+\n`).FindAllString(code, -1)
	require.LessOrEqual(t, len(lines), 35)
}
