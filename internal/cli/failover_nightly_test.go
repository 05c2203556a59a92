//go:build slow && nightly

package cli

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/relay"
	"github.com/payonce/payonce/internal/testkit/replication"
)

func replaceHosts(t *testing.T, databaseURL, parameters string, hosts ...string) string {
	t.Helper()
	at, err := url.Parse(databaseURL)
	require.NoError(t, err)
	at.Host, at.RawQuery = strings.Join(hosts, ","), "target_session_attrs=read-write"+parameters
	return at.String()
}

// A server, a proxy and a console run on the URL of docs/failover.md, with full pools, while a real standby takes over.
// The test is not parallel, because it needs production's timeouts.
func TestServersFollowAPromotedStandby(t *testing.T) {
	pgtest.UseProductionTimeouts(t)
	for _, old := range []string{"read-only", "switched off"} {
		t.Run(old, func(t *testing.T) {
			primary := pgtest.Server(t, pgtest.WithSetting("max_connections", "100")) // the standby's default
			api := newShop(t, pspsim.BuyerAtOnce)
			api.db = primary.New(t)
			owner := api.db.Conn(t)
			require.NoError(t, apikeys.Store(t.Context(), owner, "sk_test_shop", "shop", ""))
			folder, remove, err := demoenv.Folder("")
			require.NoError(t, err)
			standby, err := primary.Replicate(t.Context(), "standby", "", localpg.Options{DataDir: folder})
			require.NoError(t, err)
			t.Cleanup(func() { standby.Kill(); _ = remove() })
			require.NoError(t, replication.Await(t.Context(), primary, "standby"))
			first, err := relay.Start(t.Context(), primary.Address())
			require.NoError(t, err)
			t.Cleanup(first.Close)
			ownerURL := replaceHosts(t, api.db.URL, "", first.Address(), standby.Address())
			appURL := replaceHosts(t, api.db.AppURL, "&pool_min_conns=8&pool_max_conns=8&pool_max_conn_lifetime=30s",
				first.Address(), standby.Address())

			proxy := *api
			_, err = api.serve("--database-url", appURL)
			require.NoError(t, err)
			_, err = proxy.proxy("--database-url", appURL)
			require.NoError(t, err)
			pages, err := new(settings).openConsolePool(t.Context(), ownerURL)
			require.NoError(t, err)
			t.Cleanup(pages.Close)
			api.expect(http.StatusCreated, "/v1/charges", "before", cardCharge("before"))
			proxy.expect(http.StatusCreated, "/pay", "before", "{}")
			time.Sleep(2 * time.Second) // the pools fill

			if old == "read-only" {
				t.Cleanup(func() { // so that the database can be dropped
					for _, sql := range []string{
						"SET default_transaction_read_only = off", "ALTER SYSTEM RESET ALL", "SELECT pg_reload_conf()",
						"SELECT pg_sleep(1)",
					} {
						_, _ = owner.Exec(context.WithoutCancel(t.Context()), sql)
					}
				})
				run(t, owner, "ALTER SYSTEM SET default_transaction_read_only = on")
				run(t, owner, "SELECT pg_reload_conf()")
				time.Sleep(3 * time.Second) // the servers find no host that takes writes
				api.expect(http.StatusServiceUnavailable, "/v1/charges", "after", cardCharge("after"))
				proxy.expect(http.StatusCreated, "/pay", "before", "{}") // unlike a charge's replay, this writes nothing
				client := apiclient.Client{URL: "http://" + api.address, APIKey: "sk_test_shop"}
				require.Equal(t, http.StatusOK, client.Get(t.Context(), "/v1/orders/before").Status)
			} else {
				first.SwitchOff()
			}
			require.NoError(t, replication.Promote(t.Context(), standby))
			promoted := time.Now()
			creates := func(s *shop, path, key, body string) func() bool {
				var last string
				return func() bool {
					status, text := s.post(path, key, body)
					if status == http.StatusCreated {
						t.Logf("the last response to %s before its 201: %s", path, last)
					}
					last = text
					return status == http.StatusCreated
				}
			}
			resumed := make(chan string)
			works := map[string]func() bool{
				"orders":    creates(api, "/v1/orders", "order", `{"order_id":"order","amount":1000,"currency":"CNY"}`),
				"charges":   creates(api, "/v1/charges", "after", cardCharge("after")),
				"the proxy": creates(&proxy, "/pay", "after", "{}"),
				"the console": func() bool {
					time.Sleep(1100 * time.Millisecond) // a person's pace
					_, err := pages.Exec(t.Context(), "UPDATE payments.cases SET kind = kind")
					return err == nil
				},
			}
			for work, succeeds := range works {
				go func() {
					for !succeeds() && apiclient.Sleep(t.Context(), 200*time.Millisecond) {
					}
					resumed <- work
				}()
			}
			for range works {
				select {
				case work := <-resumed:
					t.Logf("%s resumed %.1f s after the promotion", work, time.Since(promoted).Seconds())
				case <-time.After(100 * time.Second):
					t.Fatal("not all work has resumed")
				}
			}
			require.Equal(t, 2, api.countLedger("charge"))

			began := time.Now()
			_, err = api.serve("--database-url", appURL+"&application_name=new") // it does not know the last host
			require.NoError(t, err)
			t.Logf("a new server listened after %.1f s", time.Since(began).Seconds())
			text, code := command(t, "", "orders", "show", "after", "--database-url", ownerURL+"&application_name=new")
			require.Zero(t, code, text)
		})
	}
}

func TestAnOnlyHostMayTake30SecondsToWake(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerAtOnce)
	at, err := url.Parse(s.db.URL)
	require.NoError(t, err)
	wakes := time.Now().Add(30 * time.Second)
	link, err := relay.Intercept(t.Context(), func() (relay.Copier, relay.Copier) {
		return relay.Inspect(func() error { time.Sleep(time.Until(wakes)); return nil }), io.Copy
	}, at.Host)
	require.NoError(t, err)
	t.Cleanup(link.Close)
	codes := make(chan int)
	for _, name := range []string{"keys", "stock"} { // with one connection, and with a pool
		go func() {
			_, code := command(t, "", name, "list", "--database-url", replaceHosts(t, s.db.URL, "", link.Address()))
			codes <- code
		}()
	}
	_, err = s.serve("--database-url", replaceHosts(t, s.db.AppURL, "", link.Address()))
	require.NoError(t, err)
	s.expect(http.StatusCreated, "/v1/charges", "woken", cardCharge("woken"))
	require.Zero(t, <-codes+<-codes)
}
