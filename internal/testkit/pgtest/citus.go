package pgtest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/migrations"
)

// OnCitus reports whether New returns distributed databases, as under make test-citus.
func OnCitus() bool { return os.Getenv("PAYONCE_TEST_SOURCE") == "citus" }

// Backdate returns SQL assignments that move time columns into the past, in a form that Citus
// accepts.
func Backdate(interval string, columns ...string) string {
	assignments := make([]string, len(columns))
	for i, column := range columns {
		assignments[i] = fmt.Sprintf("%s = (%[1]s AT TIME ZONE 'UTC' - interval '%s') AT TIME ZONE 'UTC'", column, interval)
	}
	return strings.Join(assignments, ", ")
}

// Citus is a coordinator and its workers, started from the local binaries.
type Citus struct {
	// Nodes lists the servers. The first is the coordinator.
	Nodes    []*localpg.Cluster
	settings map[string]string
	password string
	dirs     []string
}

func startNodes(ctx context.Context, settings map[string]string) (*Citus, error) {
	sweepLocal()
	c := &Citus{settings: fast(), password: rand.Text()}
	maps.Copy(c.settings, map[string]string{
		"shared_preload_libraries": "citus", "wal_level": "logical", "max_worker_processes": "100",
		"citus.node_conninfo": "sslmode=disable", "citus.local_hostname": "127.0.0.1", "citus.shard_count": "4",
		"citus.max_adaptive_executor_pool_size": "1", "citus.enable_statistics_collection": "off",
	})
	maps.Copy(c.settings, settings)
	for range 3 {
		if err := c.StartNode(ctx); err != nil {
			c.stop(ctx)
			return nil, fmt.Errorf("start a node with Citus, which must be installed: %w", err)
		}
	}
	return c, nil
}

// StartCitus starts three PostgreSQL servers with Citus for this test alone. The caller must join them into a cluster.
func StartCitus(t testing.TB, settings map[string]string) *Citus {
	t.Helper()
	c, err := startNodes(t.Context(), settings)
	require.NoError(t, err)
	t.Cleanup(func() { c.stop(context.WithoutCancel(t.Context())) })
	return c
}

// StartNode appends a server to Nodes.
func (c *Citus) StartNode(ctx context.Context) error {
	return c.add(func(o localpg.Options) (*localpg.Cluster, error) { return localpg.Start(ctx, o) })
}

// StartStandby appends a streaming standby of primary to Nodes.
func (c *Citus) StartStandby(ctx context.Context, primary *localpg.Cluster, name string) error {
	return c.add(func(o localpg.Options) (*localpg.Cluster, error) { return primary.Replicate(ctx, name, "", o) })
}

func (c *Citus) add(start func(localpg.Options) (*localpg.Cluster, error)) error {
	dir, err := localDir()
	if err != nil {
		return err
	}
	c.dirs = append(c.dirs, dir)
	node, err := start(localpg.Options{DataDir: dir, Database: "postgres", Settings: c.settings, Password: c.password})
	if err == nil {
		c.Nodes = append(c.Nodes, node)
	}
	return err
}

func (c *Citus) stop(ctx context.Context) {
	for _, node := range c.Nodes {
		_ = node.Stop(ctx)
	}
	for _, dir := range c.dirs {
		_ = os.RemoveAll(dir)
	}
}

// startCitus connects to the cluster whose coordinator is at the URL `given`. If that URL is empty, it starts a new
// cluster.
func startCitus(ctx context.Context, given string) (*server, error) {
	if given == "" {
		c, err := startNodes(ctx, nil)
		if err != nil {
			return nil, err
		}
		return prepare(ctx, &server{
			admin: c.Nodes[0].URL(), stop: func() { c.stop(ctx) },
			coordinator: c.Nodes[0].Address(), workers: []string{c.Nodes[1].Address(), c.Nodes[2].Address()},
		})
	}
	conn, err := pgx.Connect(ctx, given)
	if err != nil {
		return nil, fmt.Errorf("connect to the coordinator: %w", err)
	}
	defer func() { _ = conn.Close(ctx) }()
	s := &server{admin: given, stop: func() {}}
	err = conn.QueryRow(ctx, `
		SELECT min(address) FILTER (WHERE groupid = 0), array_agg(address) FILTER (WHERE groupid <> 0)
		  FROM pg_dist_node, concat(nodename, ':', nodeport) AS address WHERE noderole = 'primary'`).Scan(&s.coordinator, &s.workers)
	if err != nil || len(s.workers) == 0 {
		return nil, errors.Join(errors.New("the database at PAYONCE_TEST_DATABASE_URL must have its coordinator and workers in pg_dist_node"), err)
	}
	return prepare(ctx, s)
}

// runOnWorkers runs each statement in the given database on every worker. An empty database name means the database in
// s.admin.
func (s *server) runOnWorkers(ctx context.Context, database string, statements ...string) error {
	for _, worker := range s.workers {
		u, err := url.Parse(s.admin)
		if err != nil {
			return fmt.Errorf("read the coordinator's URL: %w", err)
		}
		if u.Host = worker; database != "" {
			u.Path = "/" + database
		}
		if err := runAt(ctx, u.String(), statements...); err != nil {
			return fmt.Errorf("worker %s: %w", worker, err)
		}
	}
	return nil
}

func runAt(ctx context.Context, url string, statements ...string) error {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }()
	for _, statement := range statements {
		if _, err := conn.Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// distributeTemplate turns the template into a distributed database that exists on every node. A test gets its own
// distributed database by copying the template on each node.
func (s *server) distributeTemplate(ctx context.Context, template *pgx.Conn) error {
	var install string
	err := template.QueryRow(ctx, `
		SELECT format('CREATE EXTENSION citus; INSERT INTO pg_dist_authinfo VALUES (0, current_user, %L), (0, %L, %L)',
		              'password=' || quote_literal($1::text), $2::text, 'password=' || $3)`,
		template.Config().Password, appRole, appPassword).Scan(&install)
	if err != nil {
		return err
	}
	const withAddress = "SELECT %s(split_part(a, ':', 1), split_part(a, ':', 2)::int) FROM concat('%s') AS a"
	join := []string{install, fmt.Sprintf(withAddress, "citus_set_coordinator_host", s.coordinator)}
	for _, worker := range s.workers {
		join = append(join, fmt.Sprintf(withAddress, "citus_add_node", worker))
	}
	if err := errors.Join(
		s.runOnWorkers(ctx, "", "SET citus.enable_ddl_propagation = off", createAppRole, "CREATE DATABASE "+s.template),
		s.runOnWorkers(ctx, s.template, install),
		runAt(ctx, s.urlOf(s.template, nil), join...),
	); err != nil {
		return fmt.Errorf("form the cluster: %w", err)
	}
	if err := migrations.Distribute(ctx, template, nil); err != nil {
		return err
	}
	// PostgreSQL cannot copy a template that has sessions, and Citus keeps a background worker connected to each
	// database. So forbid new connections and end the existing ones.
	seal := []string{
		"SET citus.enable_ddl_propagation = off",
		"ALTER DATABASE " + s.template + " ALLOW_CONNECTIONS false",
		"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '" + s.template + "'",
	}
	return errors.Join(runAt(ctx, s.admin, seal...), s.runOnWorkers(ctx, "", seal...))
}
