//go:build slow && nightly

package drills

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// probe does what a load balancer does, and returns the status, or 0 if no server responds.
func (in *installation) probe() int {
	return apiclient.Client{URL: in.api.URL}.Get(in.t.Context(), "/readyz").Status
}

// chargeAtEach is a minute of traffic: two charges at each provider.
func (in *installation) chargeAtEach(name string) {
	for _, provider := range providers.Names() {
		in.charge(provider, name+"-1-"+provider)
		in.charge(provider, name+"-2-"+provider)
	}
}

// payAfterRefusal lets a buyer pay an order that the shop has refused, while the balance is too low for the refund.
func (in *installation) payAfterRefusal() {
	t, simulator := in.t, in.simulator.Load()
	setBuyer := func(buyer string) {
		got := apiclient.Client{}.Send(t.Context(), http.MethodPut, in.providers.URL+"/buyer", "", buyer)
		require.Less(t, got.Status, http.StatusMultipleChoices, got)
	}
	setBuyer(`{"buyer":"late"}`)
	require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "wechat", Op: "refund", Fault: "low_balance", Times: 100}))
	require.Equal(t, http.StatusCreated, in.charge("wechat", "late").Status)
	require.Equal(t, http.StatusOK, in.api.Post(t.Context(), "/v1/orders/late/refuse", "", "{}").Status)
	await(t, "the automatic refund", func() bool {
		return in.db.query("SELECT count(*) FROM payments.movements WHERE kind = 'refund'") == "1"
	})
	setBuyer(`{"buyer":"at-once"}`)
}

func listForEach(alert string) (alerts []string) {
	for _, provider := range providers.Names() {
		alerts = append(alerts, alert+" "+provider)
	}
	return alerts
}

// Each outage starts on a new server, because a server caches its gauges. Its alerts must fire within 15 minutes.
func TestOutagesRaiseTheirAlerts(t *testing.T) {
	t.Parallel()
	in := install(t)
	in.restart()
	in.sellAtEach("healthy")
	in.probe()
	healthy, settings := in.scrape(), in.read("payonce.env")
	requireAlerts := func(outage string, values scrape, alerts ...string) {
		t.Helper()
		t.Log(outage)
		var history timeline
		history.add(20, "a", healthy)
		history.add(15, "a", values)
		history.requireAlerts(t, alerts...)
		in.write("payonce.env", settings)
	}
	// observe returns the scrape after a minute of probes and the given traffic.
	observe := func(traffic string) scrape {
		if traffic != "" {
			in.chargeAtEach(traffic)
		}
		in.probe()
		return in.scrape()
	}
	requireAlerts("none", healthy)
	in.server.Kill()
	requireAlerts("the server has crashed", in.scrape(), "PayonceDown page")
	requireAlerts("all servers were removed", nil, "PayonceAbsent page")

	in.restart()
	require.NoError(t, in.db.Stop(t.Context()))
	requireAlerts("the database is down", observe(""), "PayonceNotReady page", "PayonceDatabaseUnread page")
	require.NoError(t, in.db.Restart(t.Context()))

	setReadOnly := func(value string) {
		in.db.query("ALTER SYSTEM SET default_transaction_read_only = " + value + "; SELECT pg_reload_conf()")
		await(t, "the reload", func() bool { return in.db.query("SHOW default_transaction_read_only") == value })
	}
	in.restart()
	setReadOnly("on")
	requireAlerts("the database is read-only, and only probes arrive", observe(""), "PayonceNotReady page")
	requireAlerts("the same with traffic", observe("read-only"), "PayonceNotReady page", "PayonceErrors page")
	setReadOnly("off")

	in.restart()
	(&pgtest.DB{URL: in.db.formatURL(admin, "payonce")}).LoseStandby(t)
	requireAlerts("the standby is gone, and only probes arrive", observe(""), "PayonceNotReady page")
	in.db.query("ALTER SYSTEM RESET synchronous_standby_names; SELECT pg_reload_conf()")

	in.restart()
	apiKey := in.api.APIKey
	in.api.APIKey += "x"
	requireAlerts("the shop has a wrong API key", observe("wrong-key"), "PayonceUnauthorized page")
	in.api.APIKey = apiKey

	for _, provider := range providers.Names() {
		in.route(provider, "http://"+freeport.Closed())
	}
	in.restart()
	requireAlerts("the providers are down", observe("unreachable"),
		append(listForEach("PayonceProviderFailing page"), "PayonceErrors page")...)

	in.set("PAYONCE_STRIPE_WEBHOOK_SECRET_FILE", "webhook-secret.txt")
	in.restart()
	in.sell("stripe", "unverified")
	await(t, "a rejected webhook", func() bool {
		return strings.Contains(fmt.Sprint(in.scrape()), "notification_invalid")
	})
	requireAlerts("Stripe's webhooks do not verify", observe(""), "PayonceNotificationsRefused ticket stripe")

	in.restart()
	in.payAfterRefusal()
	in.db.query("UPDATE payments.movements SET created_at = created_at - interval '61 minutes' WHERE kind = 'refund'")
	requireAlerts("a late payment's refund has failed for an hour", observe(""), "PayonceExtraPaymentUnrefunded ticket")

	in.shop.Close()
	in.restart()
	require.Equal(t, http.StatusCreated, in.charge("stripe", "unheard").Status)
	await(t, "a failed delivery", func() bool { return strings.Contains(in.server.ReadLog(), "delivery failed") })
	in.db.query("UPDATE payments.outbox SET created_at = created_at - interval '15 minutes'")
	requireAlerts("the shop has been down for 15 minutes", observe(""), "PayonceOutboxBehind ticket")
	in.db.query("UPDATE payments.outbox SET created_at = now()")

	accepting := in.simulator.Load()
	in.simulate(pspsim.Options{Keys: psptest.OtherKeys(t)})
	in.restart()
	requireAlerts("the providers reject our keys", observe("rejected"), listForEach("PayonceAccountRefused page")...)
	in.simulator.Store(accepting)

	in.run("payonce recover --since 1m")
	in.restart()
	requireAlerts("the database was restored", observe(""), "PayonceRecoveryOpen page")
}

// Keys expire all day, and pg_cron purges them once a night. Every six hours, a new server replaces the old one. Only
// the keys age: the test moves their expiry back, and holds each scrape for the six hours before it.
func TestHealthyDaysRaiseNoAlert(t *testing.T) {
	t.Parallel()
	in := install(t)
	in.set("PAYONCE_DRAIN_DELAY", "2s")
	in.db.runPurgeJob()
	var history timeline
	var longestLag float64
	for period := range 8 {
		instance := fmt.Sprint("pod-", period)
		in.restart()
		in.sellAtEach(instance)
		in.db.query(`
			UPDATE guard.idempotency_keys
			   SET expires_at = least(expires_at, now()) - interval '6 hours', lease_until = now() - interval '6 hours'`)
		require.Equal(t, http.StatusOK, in.probe())
		values := in.scrape()
		longestLag = max(longestLag, values["payonce_purge_lag_seconds"])
		history.add(6*60-2, instance, values)

		// One scrape meets the draining server, and the next one meets none.
		require.NoError(t, in.server.Process().Signal(syscall.SIGTERM))
		await(t, "the drain", func() bool { return in.probe() != http.StatusOK })
		history.add(1, instance, in.scrape())
		await(t, "the server's exit", func() bool { return in.probe() == 0 })
		history.add(1, instance, in.scrape())
		if period%4 == 3 {
			in.db.runPurgeJob()
			require.Equal(t, "0", in.db.query(countExpired))
		}
	}
	require.GreaterOrEqual(t, longestLag, 24*3600.0, "the server must have left the purge to pg_cron")
	history.requireAlerts(t)
}
