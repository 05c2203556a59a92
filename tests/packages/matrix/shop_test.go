//go:build matrix && unix

package matrix_test

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/ledgerpsp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

const (
	// lease is the lease that every shop sets. The pages keep the default of one minute.
	lease    = 4 * time.Second
	patience = 2 * time.Minute
	poolSize = 24
)

// shop is one app with its database and provider. Its processes serve one fault after another, since starts are slow.
type shop struct {
	app        string
	deployment deployment
	builder    *builder
	server     *pgtest.Instance
	db         *pgtest.DB
	admin      *pgxpool.Pool
	ledger     ledgerpsp.Ledger
	provider   string
	logFile    string
	instances  []*instance
	// upstream is the URL of the service behind the proxy.
	upstream string
}

// environment is what a fault needs to be set before its first request.
type environment struct {
	isolation string
	pool      pool
}

type pool struct {
	size     int
	isPooled bool
	// isNew makes the app set up its pool with an API that only its library's newest versions have.
	isNew bool
}

// instance is a process of an app, with its own network to the database.
type instance struct {
	*process.Server
	network *network
	release release
	pool    pool
	// isWarm means that the process has served requests since its connections were last closed.
	isWarm, hasEnded bool
}

// installing serializes the installations, because they change roles, which all databases of a server share.
var installing sync.Mutex

// openShop prepares a database on the server, or on the Citus cluster if server is nil.
func openShop(t *testing.T, app string, d deployment, server *pgtest.Instance, b *builder) *shop {
	s := &shop{app: app, deployment: d, builder: b, server: server, logFile: filepath.Join(t.TempDir(), "log")}
	b.build(t, app, d.first)
	s.install(t)
	provider := httptest.NewServer(&s.ledger)
	t.Cleanup(provider.Close)
	s.provider = provider.Listener.Addr().String()
	t.Cleanup(func() {
		for _, i := range s.instances {
			i.kill()
		}
	})
	if app == proxy {
		upstream := s.startProcess(t, []string{b.build(t, "go", d.second)}, pool{}, s.db.AppURL)
		t.Cleanup(upstream.Kill)
		s.upstream = upstream.URL()
	}
	return s
}

func (s *shop) install(t *testing.T) {
	installing.Lock()
	defer installing.Unlock()
	scripts := []string{readFile(t, "shop.sql")}
	if isPage(s.app) {
		scripts = []string{readBlock(t, findLanguage(s.app), "sql"), readFile(t, "pages/pause.sql")}
	}
	if s.server == nil {
		s.db = pgtest.New(t)
	} else {
		s.db, scripts = s.server.Empty(t), append(scripts, readFile(t, s.deployment.second.findPackages(t)+"/guard.sql"))
	}
	config, err := pgxpool.ParseConfig(s.db.URL)
	require.NoError(t, err)
	config.ConnConfig.RuntimeParams["default_transaction_isolation"] = "read committed"
	config.ConnConfig.RuntimeParams["default_transaction_read_only"] = "off"
	s.admin, err = pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(s.admin.Close)
	for _, script := range scripts {
		_, err = s.admin.Exec(t.Context(), script)
		require.NoError(t, err)
	}
	_, err = s.admin.Exec(t.Context(),
		"SELECT guard.grant_access('payonce_test_app', 'reconciler'), guard.grant_access('payonce_app')")
	require.NoError(t, err)
}

// findInstance returns a running process other than except, and starts one if there is none.
func (s *shop) findInstance(t *testing.T, r release, p pool, except *instance) *instance {
	for _, i := range s.instances {
		if !i.hasEnded && i.release == r && i.pool == p && i != except {
			return i
		}
	}
	config, err := pgx.ParseConfig(s.db.AppURL)
	require.NoError(t, err)
	if p.isPooled {
		pgtest.PgBouncer(t, config,
			"server_round_robin = 1\nmax_client_conn = 300\nignore_startup_parameters = extra_float_digits\n")
	}
	_, address := pgconn.NetworkAddress(config.Host, config.Port)
	i := &instance{network: startNetwork(t, address), release: r, pool: p}
	database, err := url.Parse(s.db.AppURL)
	require.NoError(t, err)
	database.Host, database.RawQuery = i.network.Address(), "sslmode=disable"
	command := []string{s.builder.build(t, s.app, r)}
	if s.app == proxy {
		if p.isPooled {
			database.RawQuery += "&default_query_exec_mode=exec"
		}
		routes := r.findSources(t) + "/tests/packages/matrix/apps/proxy.yaml"
		command = append(command,
			"proxy", "--upstream", s.upstream, "--routes", routes, "--database-url", database.String())
	}
	i.Server = s.startProcess(t, command, p, database.String())
	s.instances = append(s.instances, i)
	if p != (pool{}) {
		t.Cleanup(i.kill)
	}
	return i
}

func (s *shop) startProcess(t *testing.T, command []string, p pool, databaseURL string) *process.Server {
	address, err := freeport.Address(t.Context())
	require.NoError(t, err)
	_, port, _ := net.SplitHostPort(address)
	server := &process.Server{Command: command, Listen: address, LogFile: s.logFile, StartTimeout: 5 * time.Minute}
	server.Env = append(os.Environ(), "PORT="+port, "PAYONCE_LISTEN="+address, "NO_PROXY=127.0.0.1",
		"DATABASE_URL="+databaseURL, "PROVIDER="+s.provider,
		fmt.Sprint("POOL_SIZE=", cmp.Or(p.size, poolSize)))
	if p.isPooled {
		server.Env = append(server.Env, "POOLER=1")
	}
	if p.isNew {
		server.Env = append(server.Env, "NEW_POOL=1")
	}
	require.NoError(t, server.Start(t.Context()))
	return server
}

func (i *instance) kill() {
	i.hasEnded = true
	i.Kill()
	i.network.Close()
}

// disconnect closes all database connections of the process.
func (i *instance) disconnect() {
	i.isWarm = false
	i.network.cut(func(*link) bool { return true })
}

// alterDatabase changes the database for new connections, until restore is called or the test ends.
func (s *shop) alterDatabase(t *testing.T, change, undo string) (restore func()) {
	alter := func(clause string) {
		statement := "ALTER DATABASE " + s.admin.Config().ConnConfig.Database + " " + clause
		_, err := s.admin.Exec(context.WithoutCancel(t.Context()), statement)
		require.NoError(t, err)
	}
	alter(change)
	restore = sync.OnceFunc(func() { alter(undo) })
	t.Cleanup(restore)
	return restore
}

// configure changes a setting until restore is called or the test ends. It makes the app connect again.
func (s *shop) configure(t *testing.T, name, value string) (restore func()) {
	reconnect := func() {
		for _, i := range s.instances {
			i.disconnect()
		}
	}
	reset := s.alterDatabase(t, "SET "+name+" = '"+value+"'", "RESET "+name)
	reconnect()
	restore = sync.OnceFunc(func() {
		reset()
		reconnect()
	})
	t.Cleanup(restore)
	return restore
}
