//go:build slow

package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/database/localpg"
	_ "github.com/payonce/payonce/internal/testkit/pgtest" // lengthens the payment API's timeouts, in the children too
)

const secret = "s3cr3t-Word"

// lentServer is a user's own server: durable, with a shop's table, and at first without payonce_app.
type lentServer struct {
	url   *url.URL
	admin *pgx.Conn
}

func startLentServer(t *testing.T) lentServer {
	dir, err := os.MkdirTemp("", "payonce-lent-")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	require.NoError(t, os.Chmod(dir, 0o755))
	cluster, err := localpg.Start(t.Context(), localpg.Options{DataDir: dir, Database: "shop", Password: secret})
	require.NoError(t, err)
	t.Cleanup(func() { _ = cluster.Stop(context.Background()) })
	var s lentServer
	s.url, err = url.Parse(cluster.URL())
	require.NoError(t, err)
	s.admin, err = pgx.Connect(t.Context(), cluster.URL())
	require.NoError(t, err)
	s.exec(t, `CREATE TABLE floor_keys AS SELECT 'the shop''s own' AS key;
		CREATE ROLE creator LOGIN CREATEDB PASSWORD '`+secret+`'; CREATE ROLE reader LOGIN PASSWORD '`+secret+`'`)
	return s
}

func (s lentServer) exec(t *testing.T, sql string) {
	_, err := s.admin.Exec(t.Context(), sql)
	require.NoError(t, err)
}

func (s lentServer) as(role, address string) string {
	u := *s.url
	u.User, u.Host = url.UserPassword(role, secret), cmp.Or(address, u.Host)
	return u.String()
}

// requireUnchanged compares the server's databases, roles and rows when the test ends.
func (s lentServer) requireUnchanged(t *testing.T) {
	describe := func() (state string) {
		require.NoError(t, s.admin.QueryRow(context.Background(), `SELECT concat_ws(E'\n',
			ARRAY(SELECT (datname, datdba, datacl) FROM pg_database ORDER BY oid),
			ARRAY(SELECT r FROM pg_authid r ORDER BY oid), ARRAY(SELECT m FROM pg_auth_members m),
			ARRAY(SELECT s FROM pg_db_role_setting s), ARRAY(SELECT nspname FROM pg_namespace ORDER BY oid),
			(SELECT count(*) FROM pg_class), ARRAY(SELECT k FROM floor_keys k))`).Scan(&state))
		return state
	}
	before := describe()
	t.Cleanup(func() { require.Equal(t, before, describe()) })
}

// newOverheadProcess returns the command as a process group of its own, as a shell would start it.
func newOverheadProcess(t *testing.T, args ...string) *exec.Cmd {
	program, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), program, append([]string{"overhead", "--scale", "0.001"}, args...)...)
	cmd.Env, cmd.Dir = append(os.Environ(), databaseVariable+"=selects main in TestMain"), t.TempDir()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return cmd
}

func runOverhead(t *testing.T, environment []string, args ...string) (screen, progress string, err error) {
	var stdout, stderr bytes.Buffer
	cmd := newOverheadProcess(t, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Env, environment...), &stdout, &stderr
	err = cmd.Run()
	require.NotContains(t, stdout.String()+stderr.String(), "s3cr3t")
	lines := strings.Split(stdout.String(), "\n")
	require.LessOrEqual(t, len(lines), 24)
	for _, line := range lines {
		require.LessOrEqual(t, len(line), 80, line)
	}
	return stdout.String(), stderr.String(), err
}

// readRow returns a row's median and p99 at both paces, and its verdict.
func readRow(t *testing.T, screen, label string) (figures []float64, verdict string) {
	row := regexp.MustCompile(`(?m)^` + label + strings.Repeat(` +(-?\d+\.\d\d)`, 4) + ` *(.*)$`)
	cells := row.FindStringSubmatch(screen)
	require.NotNil(t, cells, "%s in\n%s", label, screen)
	for _, cell := range cells[1:5] {
		figure, err := strconv.ParseFloat(cell, 64)
		require.NoError(t, err)
		figures = append(figures, figure)
	}
	return figures, cells[5]
}

// The subtests share a server, and run in order. scripts/quickstart-check.sh runs the command with a private server.
func TestOverheadOnTheUsersServer(t *testing.T) {
	t.Parallel()
	s := startLentServer(t)
	guardRows := []string{
		"floor: INSERT and UPDATE", "textbook guard", "the guard's SQL", "guard.start and guard.finish", "replay",
	}

	t.Run("bad input", func(t *testing.T) {
		s.requireUnchanged(t)
		good := s.as("creator", "")
		environment := []string{
			"PGHOST=" + s.url.Hostname(), "PGPORT=" + s.url.Port(), "PGUSER=creator", "PGPASSWORD=" + secret,
			"PGDATABASE=shop", "DATABASE_URL=" + good, "PAYONCE_DATABASE_URL=" + good,
		}
		for want, args := range map[string][]string{
			"role reader lacks CREATEDB":     {"--database-url", s.as("reader", "")},
			"password authentication failed": {"--database-url", strings.Replace(good, "Word", "wrong", 1)},
			"read-only transaction":          {"--database-url", good + "&default_transaction_read_only=on"},
			"is empty":                       {"--database-url", ""},
			"names no host":                  {"--database-url", "postgres:///shop"},
			"PGHOST is not used":             {"--database-url", "dbname=shop"},
			"must begin with postgres://":    {"--database-url", strings.Replace(good, "postgres", "mysql", 1)},
			"read database URL":              {"--database-url", strings.Replace(good, "Word", "%zz", 1)},
			"takes no arguments":             {good},
			"misspelled":                     {"-database-url=" + good},
			"--scale must be":                {"--scale", "NaN"},
			"make a folder for the server":   {"--data-dir", "missing"}, // and not the environment's server
		} {
			screen, progress, err := runOverhead(t, environment, args...)
			require.Error(t, err, want)
			require.Contains(t, progress, want)
			require.NotContains(t, progress, "DROP DATABASE")
			require.Empty(t, screen)
		}
	})

	t.Run("an administrator, no payonce_app and no durable commits", func(t *testing.T) {
		s.requireUnchanged(t)
		keywords := "host=" + s.url.Hostname() + " port=" + s.url.Port() + " user=payonce dbname=shop synchronous_commit=off"
		screen, progress, err := runOverhead(t, []string{"PGPASSWORD=" + secret}, "--database-url", keywords)
		require.NoError(t, err, progress)
		for _, label := range guardRows {
			_, verdict := readRow(t, screen, label)
			require.Empty(t, verdict)
		}
		require.NotRegexp(t, "charge|under 2 ms", screen)
		require.Contains(t, screen, "it needs the role payonce_app")
		require.Contains(t, screen, "No verdict: commits are not durable (off: synchronous_commit).")
	})

	interrupts := map[string]syscall.Signal{"Installing": syscall.SIGHUP, "Measuring": syscall.SIGINT}
	if signal.Ignored(syscall.SIGHUP) { // Under nohup, the command would ignore it too, and measure for hours.
		interrupts["Installing"] = syscall.SIGTERM
	}
	for name, interrupt := range interrupts {
		t.Run("interrupted while "+name, func(t *testing.T) {
			s.requireUnchanged(t)
			cmd := newOverheadProcess(t, "--database-url", s.as("creator", ""), "--scale", "1000")
			progress, err := cmd.StderrPipe()
			require.NoError(t, err)
			require.NoError(t, cmd.Start())
			words := bufio.NewScanner(progress)
			for words.Split(bufio.ScanWords); words.Text() != name; {
				require.True(t, words.Scan(), "the run has ended")
			}
			require.Eventually(t, func() (exists bool) {
				err := s.admin.QueryRow(t.Context(), "SELECT count(*) > 4 FROM pg_database").Scan(&exists)
				return err == nil && exists
			}, time.Minute, 5*time.Millisecond)
			require.NoError(t, progress.Close()) // The signal also ends a pipeline's reader.
			require.NoError(t, syscall.Kill(-cmd.Process.Pid, interrupt))
			require.EqualError(t, cmd.Wait(), "exit status 1")
		})
	}

	t.Run("round trips, and a route that loses its rows", func(t *testing.T) {
		s.requireUnchanged(t)
		ctx := t.Context()
		wire, err := benchdb.StartWire(ctx, s.url.Host, 0)
		require.NoError(t, err)
		defer func() { _ = wire.Close() }()
		server, _, err := benchdb.Borrow(ctx, s.as("creator", wire.Address()))
		require.NoError(t, err)
		defer func() { require.NoError(t, server.Stop(ctx)) }()
		run, err := suite.New(ctx, server, 0.001, false, io.Discard)
		require.NoError(t, err)
		stage, err := installOverhead(ctx, run, false)
		require.NoError(t, err)

		pool, err := benchdb.OpenPool(ctx, stage.db.AppURL, benchdb.PoolOptions{Size: 1, GuardOnly: true})
		require.NoError(t, err)
		defer pool.Close()
		routes := http.NewServeMux()
		addSQLRoutes(routes, pool)
		app := httptest.NewServer(routes)
		defer app.Close()
		for route, trips := range map[string]int64{routeUnguarded: 0, routeFloor: 2, routeTextbookSQL: 3, routeNewKey: 2} {
			op := load.NewOp(route, newHarness(app.Listener.Addr().String()).postNewKey(routePaths[route]))
			require.NoError(t, op.Warm(ctx, 1, 1))
			before := wire.RoundTrips()
			require.NoError(t, op.Warm(ctx, 1, 1))
			require.Equal(t, trips, wire.RoundTrips()-before, route)
		}

		require.NoError(t, stage.db.Exec(ctx, `TRUNCATE floor_keys, textbook.keys, guard.idempotency_keys;
			CREATE FUNCTION lose() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
			CREATE TRIGGER lose BEFORE UPDATE ON textbook.keys FOR EACH ROW EXECUTE FUNCTION lose()`))
		require.ErrorContains(t, stage.measure(ctx, run, func(string, ...any) {}), "the requests left 0 textbook rows")
	})

	t.Run("only CREATEDB, through a relay", func(t *testing.T) {
		s.exec(t, "CREATE ROLE payonce_app NOLOGIN")
		s.exec(t, "CREATE DATABASE "+benchdb.ScratchPrefix+"killed OWNER creator")
		s.requireUnchanged(t)
		delay := 5 * time.Millisecond
		if testing.Short() {
			delay = time.Millisecond / 2
		}
		wire, err := benchdb.StartWire(t.Context(), s.url.Host, delay)
		require.NoError(t, err)
		defer func() { _ = wire.Close() }()
		screen, progress, err := runOverhead(t, nil, "--database-url", s.as("creator", wire.Address())+"&dbname=shop")
		require.NoError(t, err, progress)
		t.Log(screen)
		require.Contains(t, progress, `DROP DATABASE "payonce_overhead_killed";`)
		for _, label := range append(guardRows, "guard's share of a charge", "whole charge") {
			_, verdict := readRow(t, screen, label)
			require.Contains(t, []string{"yes", "borderline", "only back to back", "no"}, verdict)
		}
		for _, label := range []string{"one round trip", "one commit, with its trip"} {
			figures, _ := readRow(t, screen, label)
			for _, figure := range figures {
				require.GreaterOrEqual(t, figure, delay.Seconds()*1000, label)
			}
		}
	})
}
