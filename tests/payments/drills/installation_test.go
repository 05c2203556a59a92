//go:build slow

package drills

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

// installation is the folder of an operator who has followed the checklist for all providers, with its database, its
// server, the simulated providers and a shop that checks signatures.
type installation struct {
	t            *testing.T
	folder, path string
	db           *cluster
	server       *process.Server
	metricsURL   string
	api          apiclient.Client
	simulator    atomic.Pointer[pspsim.Simulator]
	providers    *httptest.Server
	shop         *httptest.Server
	shopSecret   atomic.Value
	// received has "KIND:ORDER" for the webhooks that the shop has accepted.
	received sync.Map
}

// install prepares the recommended installation. Its server is not started yet.
func install(t *testing.T) *installation {
	in := installOn(t, startCluster(t, "").runSetupScript())
	in.run("payonce migrate --schedule-purge")
	return in
}

func installOn(t *testing.T, db *cluster) *installation {
	in := &installation{t: t, folder: t.TempDir(), path: filepath.Dir(servertest.Build(t)) + ":" + os.Getenv("PATH")}
	in.pointAt(db)
	listen, err := freeport.Address(t.Context())
	require.NoError(t, err)
	probes, err := freeport.Address(t.Context())
	require.NoError(t, err)
	in.metricsURL = "http://" + probes + "/metrics"
	in.server = &process.Server{
		Listen: listen, ProbePath: "/healthz", StartTimeout: patience, LogFile: filepath.Join(in.folder, "serve.log"),
		Env: []string{
			"PATH=" + in.path, "PAYONCE_LISTEN=" + listen, "PAYONCE_PROBE_LISTEN=" + probes,
			"PAYONCE_DATABASE_URL_FILE=server-url.txt",
		},
		Command: []string{"bash", "-ec", `cd "$0"; set -a; . ./payonce.env; exec payonce serve`, in.folder},
	}
	in.shop = httptest.NewServer(http.HandlerFunc(in.receiveWebhook))
	t.Cleanup(in.shop.Close)
	in.providers = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		in.simulator.Load().Handler().ServeHTTP(w, r)
	}))
	t.Cleanup(in.providers.Close)
	t.Cleanup(func() {
		in.server.Kill()
		if log := in.server.ReadLog(); t.Failed() {
			t.Log(log[max(0, len(log)-2000):])
		}
	})
	in.run(readBlocks(t, "going-live.md", "2. Install the tables and create an API key", "sh")[0] + strings.ReplaceAll(
		readBlocks(t, "going-live.md", "3. Create the webhook secret", "sh")[0], "https://shop.example", in.shop.URL))
	in.api = apiclient.Client{URL: in.server.URL(), APIKey: in.read("api-key.txt"), Header: apiclient.JSON}
	// On a busy machine, a new server's connections can warm up for longer than a request waits for one.
	in.api.Retry = apiclient.Retry{While: apiclient.Response.IsBusy, Times: 20}
	in.shopSecret.Store(in.read("webhook-secret.txt"))
	in.simulate(pspsim.Options{Keys: psptest.Keys(t)})
	in.saveCredentials(psptest.Keys(t))
	for _, provider := range providers.Names() {
		in.route(provider, in.providers.URL)
	}
	return in
}

func (in *installation) pointAt(db *cluster) {
	in.db = db
	in.write("owner-url.txt", db.formatURL("payonce_owner", "payonce"))
	in.write("server-url.txt", db.formatURL("payonce_server", "payonce"))
}

func (in *installation) read(name string) string {
	return strings.TrimSpace(readFile(in.t, filepath.Join(in.folder, name)))
}

func (in *installation) write(name, content string) {
	require.NoError(in.t, os.WriteFile(filepath.Join(in.folder, name), []byte(content+"\n"), 0o600))
}

// set adds a variable to payonce.env, where it overrides an earlier one.
func (in *installation) set(name, value string) {
	in.write("payonce.env", in.read("payonce.env")+"\n"+name+"="+value)
}

// try runs commands in the operator's folder, as the database's owner. It confirms what payonce asks.
func (in *installation) try(script string) (string, error) {
	shell := exec.CommandContext(in.t.Context(), "bash", "-eo", "pipefail", "-c", script)
	shell.Dir, shell.Stdin = in.folder, strings.NewReader("yes\n")
	shell.Env = []string{"PATH=" + in.path, "PAYONCE_DATABASE_URL_FILE=owner-url.txt"}
	output, err := shell.CombinedOutput()
	return string(output), err
}

func (in *installation) run(script string) string {
	in.t.Helper()
	output, err := in.try(script)
	require.NoError(in.t, err, "%s\n%s", script, output)
	return output
}

// simulate replaces the providers with new ones, which have no payments yet. Their buyers pay at once.
func (in *installation) simulate(options pspsim.Options) {
	options.NotifyURL, options.Buyer = in.server.URL(), pspsim.BuyerAtOnce
	simulator := pspsim.New(options)
	in.t.Cleanup(simulator.Close)
	in.simulator.Store(simulator)
}

// saveCredentials does the checklist's step 4 for each provider, with the given account's IDs and keys.
func (in *installation) saveCredentials(keys *pspsim.Keys) {
	account := keys.Environment("", in.server.URL())
	for _, heading := range []string{"Stripe", "Alipay", "WeChat Pay", "2C2P"} {
		block := readBlocks(in.t, "going-live.md", heading, "sh")[0]
		for _, setting := range regexp.MustCompile(`(?m)^(PAYONCE_\w+)=(.*)$`).FindAllStringSubmatch(block, -1) {
			name, value := setting[1], strings.Replace(setting[2], "https://pay.example", in.server.URL(), 1)
			if secret, isFile := strings.CutSuffix(name, "_FILE"); isFile {
				in.write(value, account[secret])
			} else if account[name] != "" {
				value = account[name]
			}
			in.set(name, value)
		}
	}
}

// route makes the server call one provider at the given address.
func (in *installation) route(provider, address string) {
	for name, value := range psptest.Keys(in.t).Environment(address, "") {
		if strings.HasPrefix(value, address+"/"+provider) {
			in.set(name, value)
		}
	}
}

func (in *installation) receiveWebhook(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	verifier, err := standardwebhooks.NewWebhook(in.shopSecret.Load().(string))
	var event outbox.Event
	if err != nil || verifier.Verify(body, r.Header) != nil || json.Unmarshal(body, &event) != nil {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	in.received.Store(event.Kind+":"+event.OrderID, true)
}

func (in *installation) stop() { require.NoError(in.t, in.server.Stop()) }

// restart also starts a server that is not running.
func (in *installation) restart() {
	in.t.Helper()
	in.stop()
	require.NoError(in.t, in.server.Start(in.t.Context()))
}

// charge sends one request, whose key is the same for each call with that order.
func (in *installation) charge(provider, order string) apiclient.Response {
	fields := map[string]string{
		"alipay": `"currency":"CNY"`, "wechat": `"currency":"CNY"`, "2c2p": `"currency":"SGD"`,
		"stripe": `"currency":"USD","payment_method":"pm_card_visa"`,
	}[provider]
	return in.api.Post(in.t.Context(), "/v1/charges", "pay-"+order,
		fmt.Sprintf(`{"order_id":%q,"provider":%q,"amount":1000,"subject":"Tea",%s}`, order, provider, fields))
}

// sell charges an order, and waits until the shop has heard that it is paid.
func (in *installation) sell(provider, order string) apiclient.Response {
	in.t.Helper()
	got := in.charge(provider, order)
	require.Equal(in.t, http.StatusCreated, got.Status, got)
	in.awaitConfirmation(order)
	return got
}

func (in *installation) awaitConfirmation(order string) {
	in.t.Helper()
	await(in.t, "the shop's webhook for "+order, func() bool {
		_, found := in.received.Load("order_confirmation:" + order)
		return found
	})
}

// sellAtEach sells the order NAME-PROVIDER at each provider, and returns the responses' bodies by provider.
func (in *installation) sellAtEach(name string) map[string]string {
	in.t.Helper()
	bodies := map[string]string{}
	for _, provider := range providers.Names() {
		bodies[provider] = in.sell(provider, name+"-"+provider).Body
	}
	return bodies
}

// requireKept checks that the orders of sellAtEach are paid, and that their keys replay.
func (in *installation) requireKept(name string, bodies map[string]string) {
	in.t.Helper()
	for provider, body := range bodies {
		order := name + "-" + provider
		require.Contains(in.t, in.api.Get(in.t.Context(), "/v1/orders/"+order).Body, `"status":"paid"`)
		got := in.charge(provider, order)
		require.Equal(in.t, body, got.Body)
		require.Equal(in.t, "true", got.Header.Get("Idempotency-Replayed"))
	}
}

// countLedger counts one provider's charges or refunds.
func (in *installation) countLedger(provider, kind string) (count int) {
	for _, entry := range in.simulator.Load().Ledger() {
		if entry.Provider == provider && entry.Kind == kind {
			count++
		}
	}
	return count
}

// requireLedger checks how many charges and refunds each provider has made.
func (in *installation) requireLedger(charges, refunds int) {
	in.t.Helper()
	for _, provider := range providers.Names() {
		require.Equal(in.t, charges, in.countLedger(provider, "charge"), provider)
		require.Equal(in.t, refunds, in.countLedger(provider, "refund"), provider)
	}
}
