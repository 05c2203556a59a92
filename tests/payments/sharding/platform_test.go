//go:build citus

package sharding

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

const (
	owner    = "payonce_owner"
	server   = "payonce_server"
	password = `it's a \ password`
	patience = 3 * time.Minute
)

// platform is a Citus cluster with the payonce program, its merchants and their simulated providers.
type platform struct {
	*pgtest.Citus

	t            *testing.T
	dir, program string
	address      string // the address of the first server, which gets the providers' webhooks
	shops        []*shop
	shared       *demoenv.Simulator
}

// newPlatform starts a Citus cluster without payonce's schema. The database roles are created before Citus is
// installed.
func newPlatform(t *testing.T, shards int) *platform {
	t.Helper()
	p := &platform{t: t, dir: t.TempDir(), Citus: pgtest.StartCitus(t, map[string]string{
		"synchronous_commit": "on", "citus.shard_count": strconv.Itoa(shards), "citus.node_connection_timeout": "10s",
	})}
	p.program = servertest.Build(t)
	var err error
	p.address, err = freeport.Address(t.Context())
	require.NoError(t, err)
	p.shared = p.simulate("")
	p.runScript(0, "node.sql")
	p.join(1)
	p.join(2)
	t.Cleanup(func() {
		for line := range strings.Lines(p.readLog(0) + p.readLog(1)) {
			if t.Failed() && strings.Contains(line, `"level":"ERROR"`) {
				t.Log(line)
			}
		}
	})
	return p
}

// newDistributed starts a cluster with payonce's schema and one merchant on each worker: shops[0] on Nodes[1], and
// shops[1] on Nodes[2].
func newDistributed(t *testing.T, shards int) *platform {
	t.Helper()
	return newPlatform(t, shards).distribute()
}

func (p *platform) distribute() *platform {
	p.t.Helper()
	p.run("migrate", "--distribute")
	for i := 0; len(p.shops) < 2; i++ {
		if name := fmt.Sprint("shop-", i); p.findNode(name) == len(p.shops)+1 {
			p.addShop(name)
		}
	}
	return p
}

func (p *platform) join(node int) {
	p.t.Helper()
	p.runScript(node, "node.sql")
	p.runScript(0, "join.sql", "-v", "coordinator="+p.Nodes[0].Address(), "-v", "workers="+p.Nodes[node].Address())
}

func (p *platform) runScript(node int, name string, args ...string) {
	p.t.Helper()
	config, err := pgx.ParseConfig(p.Nodes[node].URL())
	require.NoError(p.t, err)
	psql := exec.CommandContext(p.t.Context(), "psql", append(args, "-Xq", "-f", "../../../deploy/citus/"+name, p.Nodes[node].URL())...)
	psql.Env = append(os.Environ(), "PGPASSWORD="+config.Password, "POSTGRES_PASSWORD="+config.Password, "OWNER_PASSWORD="+password, "SERVER_PASSWORD="+password)
	output, err := psql.CombinedOutput()
	require.NoError(p.t, err, "%s", output)
}

// urlOf returns the URL for connecting to a node as a role. An empty role means the superuser.
func (p *platform) urlOf(node int, role string) string {
	u, err := url.Parse(p.Nodes[node].URL())
	require.NoError(p.t, err)
	if u.Path = "/payonce"; role != "" {
		u.User = url.UserPassword(role, password)
	}
	return u.String()
}

func (p *platform) connect(node int, role string) *pgx.Conn {
	p.t.Helper()
	return (&pgtest.DB{URL: p.urlOf(node, role)}).Conn(p.t)
}

// query runs SQL as the superuser. It returns the first column of each row of the last statement, joined by commas.
func (p *platform) query(node int, format string, args ...any) string {
	p.t.Helper()
	conn := p.connect(node, "")
	defer func() { _ = conn.Close(p.t.Context()) }()
	results, err := conn.PgConn().Exec(p.t.Context(), fmt.Sprintf(format, args...)).ReadAll()
	require.NoError(p.t, err, format)
	var values []string
	for _, row := range results[len(results)-1].Rows {
		values = append(values, string(row[0]))
	}
	return strings.Join(values, ",")
}

func (p *platform) findNode(merchant string) int {
	address := p.query(0, `SELECT nodename || ':' || nodeport FROM pg_dist_shard_placement
		WHERE shardid = get_shard_id_for_distribution_column('payments.orders', '%s')`, merchant)
	return slices.IndexFunc(p.Nodes, func(n *localpg.Cluster) bool { return n.Address() == address })
}

// spell formats a node as the host and port arguments of a Citus function, such as '127.0.0.1', 5432.
func (p *platform) spell(node int) string {
	return "'" + strings.Replace(p.Nodes[node].Address(), ":", "', ", 1)
}

func (p *platform) environment(node int, role string) []string {
	shared := slices.DeleteFunc(p.shared.Environment("http://"+p.address), func(v string) bool { return strings.HasPrefix(v, "PAYONCE_STRIPE") })
	variables := append(slices.Clip(shared), "PAYONCE_DATABASE_URL="+p.urlOf(node, role), "PAYONCE_ROLE=payonce_app")
	if len(p.shops) > 0 {
		variables = append(variables, "PAYONCE_MERCHANTS="+filepath.Join(p.dir, "merchants.yaml"))
	}
	return variables
}

func (p *platform) try(args ...string) (string, error) {
	command := exec.CommandContext(p.t.Context(), p.program, args...)
	command.Env = p.environment(0, owner)
	output, err := command.CombinedOutput()
	return string(output), err
}

func (p *platform) run(args ...string) string {
	p.t.Helper()
	output, err := p.try(args...)
	require.NoError(p.t, err, "%s: %s", args, output)
	return output
}

func (p *platform) runDoctor() string {
	output, _ := p.try("doctor") // the doctor always fails here, because the test servers have fsync off
	return output
}

// serve starts a server that connects to a node. Only the server on the coordinator listens at p.address.
func (p *platform) serve(node int) *demoenv.Server {
	p.t.Helper()
	options := demoenv.ServerOptions{
		Binary: p.program, Dir: p.dir, Name: fmt.Sprint("server-", node), Environment: p.environment(node, server),
		Args: []string{"serve", "--number-prefix", "none", "--lease", "15s", "--provider-deadline", "5s"},
	}
	if node == 0 {
		options.Address = p.address
	}
	return servertest.Start(p.t, options)
}

func (p *platform) readLog(node int) string {
	content, _ := os.ReadFile(filepath.Join(p.dir, fmt.Sprintf("server-%d.log", node)))
	return string(content)
}

func (p *platform) simulate(path string) *demoenv.Simulator {
	return servertest.StartSimulator(p.t, "http://"+p.address+path)
}

func (p *platform) await(what string, done func() bool) {
	p.t.Helper()
	for deadline := time.Now().Add(patience); !done(); time.Sleep(200 * time.Millisecond) {
		require.True(p.t, time.Now().Before(deadline), "gave up waiting for %s", what)
	}
}
