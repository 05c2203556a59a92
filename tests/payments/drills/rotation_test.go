//go:build slow

package drills

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// After each step of docs/rotating-keys.md, a buyer can pay and the shop hears of it. The old secret stops working.
func TestEachSecretRotates(t *testing.T) {
	t.Parallel()
	in := install(t)
	in.enableConsole()
	in.restart()
	first := in.sell("stripe", "first")
	read := func(heading, language string) []string { return readBlocks(t, "rotating-keys.md", heading, language) }

	steps := read("Rotate an API key", "sh")
	oldClient := in.api
	in.run(steps[0])
	in.api.APIKey = in.read("new-api-key.txt")
	require.Equal(t, first.Body, in.charge("stripe", "first").Body)
	oldID := regexp.MustCompile(`(?m)^(\S+) .*first`).FindStringSubmatch(in.run(steps[1]))[1]
	in.run("old_id=" + oldID + "\n" + steps[2])
	await(t, "the revocation", func() bool {
		return oldClient.Get(t.Context(), "/v1/orders").Status == http.StatusUnauthorized
	})

	steps = read("Rotate the webhook secret", "sh")
	in.run(steps[0])
	in.restart()
	in.sell("stripe", "old-secret")
	in.shopSecret.Store(in.read("new-webhook-secret.txt"))
	in.sell("stripe", "both-secrets")
	in.run(steps[1])
	in.restart()
	in.sell("stripe", "new-secret")
	require.Equal(t, in.shopSecret.Load(), in.read("webhook-secret.txt"))

	steps = read("Rotate the servers' database password", "sql")
	const settings = "SHOW lock_timeout; SHOW idle_in_transaction_session_timeout"
	in.db.query(steps[0])
	require.Equal(t, in.db.run("payonce_server", "payonce", settings), in.db.run("payonce_server2", "payonce", settings))
	in.write("server-url.txt", in.db.formatURL("payonce_server2", "payonce"))
	in.restart()
	in.db.query(steps[1])
	in.sell("stripe", "new-role")

	in.db.query(strings.Replace(read("Rotate the owner's database password", "sql")[0], password, "changed", 1))
	_, err := in.try("payonce apikey list")
	require.Error(t, err)
	in.write("owner-url.txt", strings.Replace(in.read("owner-url.txt"), password, "changed", 1))
	in.db.runPurgeJob()

	oldPassword := in.read("console-password.txt")
	in.restart()
	session := newBrowser(t, in.server.URL(), nil)
	require.Equal(t, http.StatusSeeOther, logIn(t, session, oldPassword).Status)
	for _, page := range []string{"orders", "order?id=first", "cases", "keys"} {
		require.Equal(t, http.StatusOK, session.Get(t.Context(), "/console/"+page).Status, page)
	}
	in.run(read("Rotate the console's password", "sh")[0])
	in.restart()
	require.Equal(t, http.StatusSeeOther, session.Get(t.Context(), "/console/orders").Status)
	require.Equal(t, http.StatusForbidden, logIn(t, session, oldPassword).Status)
	require.Equal(t, http.StatusSeeOther, logIn(t, session, in.read("console-password.txt")).Status)

	rotateProviderSecrets(t, in, read)
}

func rotateProviderSecrets(t *testing.T, in *installation, read func(heading, language string) []string) {
	// A card needs no webhook to be paid, so this counts the webhooks that the server has accepted since its start.
	sellWithWebhook := func(order string) {
		accepted := func() string {
			return regexp.MustCompile(`payonce_http_requests_total.*/webhooks/.*status="2.*`).
				FindString(apiclient.Client{}.Get(t.Context(), in.metricsURL).Body)
		}
		before := accepted()
		in.sell("stripe", order)
		await(t, "Stripe's webhook for "+order, func() bool { return accepted() != before })
	}
	rolled, renewed := *psptest.Keys(t), psptest.OtherKeys(t)
	rolled.StripeWebhookSecret = renewed.StripeWebhookSecret
	steps := read("Rotate Stripe's webhook signing secret", "sh")
	in.write("new-stripe-webhook.txt", rolled.StripeWebhookSecret)
	in.run(steps[0])
	in.restart()
	sellWithWebhook("old-stripe-secret")
	in.simulate(pspsim.Options{Keys: &rolled})
	sellWithWebhook("both-stripe-secrets")
	in.run(steps[1])
	in.restart()
	sellWithWebhook("new-stripe-secret")

	check := read("Rotate a provider's credentials", "sh")[0]
	rolled = *renewed // The accounts keep their payments.
	output, err := in.try(check)
	require.Error(t, err, output)
	in.saveCredentials(renewed)
	in.run(check)
	in.restart()
	in.sellAtEach("new-credentials")
	for provider, charges := range map[string]int{"stripe": 3, "alipay": 1, "wechat": 1, "2c2p": 1} {
		require.Equal(t, charges, in.countLedger(provider, "charge"), provider)
		require.Zero(t, in.countLedger(provider, "refund"), provider)
	}
}
