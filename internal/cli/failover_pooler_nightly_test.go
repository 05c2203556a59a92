//go:build slow && nightly

package cli

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/relay"
	"github.com/payonce/payonce/internal/testkit/replication"
)

// startPooler puts a PgBouncer in front of one host of a database, and connects through it once.
func startPooler(t *testing.T, databaseURL, address string) *pgx.ConnConfig {
	config, err := pgx.ParseConfig(replaceHosts(t, databaseURL, "&sslmode=disable", address))
	require.NoError(t, err)
	config.ValidateConnect = nil
	pgtest.PgBouncer(t, config, "stats_users = "+config.User)
	return config
}

// listPoolerClients identifies each connection that a PgBouncer has accepted for the database.
func listPoolerClients(t *testing.T, pooler *pgx.ConnConfig) (clients []string) {
	config := pooler.Config.Copy()
	config.Database = "pgbouncer"
	admin, err := pgconn.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	defer func() { _ = admin.Close(t.Context()) }()
	results, err := admin.Exec(t.Context(), "SHOW CLIENTS").ReadAll()
	require.NoError(t, err)
	for _, row := range results[0].Rows {
		fields := map[string]string{}
		for i, column := range results[0].FieldDescriptions {
			fields[column.Name] = string(row[i])
		}
		if fields["database"] == pooler.Database {
			clients = append(clients, fields["ptr"]+" "+fields["connect_time"])
		}
	}
	return clients
}

// Each host has a PgBouncer. The standby's announces a standby even after the promotion. The test is not parallel,
// because it needs production's timeouts.
func TestServersKeepTheirConnectionsAfterAFailoverBehindPgBouncer(t *testing.T) {
	pgtest.UseProductionTimeouts(t)
	const poolSize = 8
	primary := pgtest.Server(t, pgtest.WithSetting("max_connections", "100")) // the standby's default
	api := newShop(t, pspsim.BuyerAtOnce)
	api.db = primary.New(t)
	require.NoError(t, apikeys.Store(t.Context(), api.db.Conn(t), "sk_test_shop", "shop", ""))
	folder, remove, err := demoenv.Folder("")
	require.NoError(t, err)
	standby, err := primary.Replicate(t.Context(), "standby", "", localpg.Options{DataDir: folder})
	require.NoError(t, err)
	t.Cleanup(func() { standby.Kill(); _ = remove() })
	require.NoError(t, replication.Await(t.Context(), primary, "standby"))
	// So that it can drop the database.
	t.Cleanup(func() { _ = replication.Await(context.WithoutCancel(t.Context()), primary, "") })
	link, err := relay.Start(t.Context(), primary.Address())
	require.NoError(t, err)
	t.Cleanup(link.Close)
	a, b := startPooler(t, api.db.AppURL, link.Address()), startPooler(t, api.db.AppURL, standby.Address())

	var senders []func(key string) (int, string)
	start := func(name string) {
		// With another URL, a program does not know which host the earlier ones have found.
		url := fmt.Sprintf("postgres://%s@/%s?host=%s,%s&port=%d&target_session_attrs=read-write&application_name=%s"+
			"&default_query_exec_mode=exec&pool_min_conns=%[7]d&pool_max_conns=%[7]d",
			a.User, a.Database, a.Host, b.Host, a.Port, name, poolSize)
		server, proxy := *api, *api
		_, err := server.serve("--database-url", url)
		require.NoError(t, err)
		_, err = proxy.proxy("--database-url", url+"&pool_max_conn_lifetime=1h")
		require.NoError(t, err)
		senders = append(senders,
			func(key string) (int, string) { return server.post("/v1/charges", name+key, cardCharge(name+key)) },
			func(key string) (int, string) { return proxy.post("/pay", name+key, "{}") })
	}
	awaitAll := func(key string) {
		for _, send := range senders {
			require.Eventually(t, func() bool {
				status, _ := send(key)
				return status == http.StatusCreated
			}, 100*time.Second, 200*time.Millisecond, key)
		}
	}
	start("running")
	awaitAll("before")
	link.SwitchOff()
	require.NoError(t, replication.Promote(t.Context(), standby))
	awaitAll("promoted")
	start("restarted")
	awaitAll("restarted")

	var kept []string
	require.Eventually(t, func() bool {
		earlier := kept
		kept = slices.Sorted(slices.Values(listPoolerClients(t, b)))
		return len(kept) >= len(senders)*poolSize && slices.Equal(earlier, kept)
	}, time.Minute, time.Second, "the pools have filled")
	// The rounds outlast the pause between two replacements of a pool.
	for round := range 40 {
		for _, send := range senders {
			status, body := send(strconv.Itoa(round))
			require.Equal(t, http.StatusCreated, status, body)
		}
		time.Sleep(200 * time.Millisecond)
	}
	require.Subset(t, listPoolerClients(t, b), kept)
	require.Equal(t, 4+2*40, api.countLedger("charge"))
}
