//go:build slow

package middleware_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/cluster/freeport"
	"github.com/payonce/payonce/internal/lab/pgtest"
)

// lease is how long a shop's claim outlives its process, in seconds.
const lease = "6"

// language is how the shop of one framework is started: build makes what is to be
// made, and tells the command.
type language struct {
	name  string
	build func(t *testing.T) []string
	dir   string
	env   []string
}

func languages() []language {
	python := func(*testing.T) []string {
		return []string{"/usr/bin/python3", "-B", "-m", "uvicorn", "--log-level", "warning", "shop:app"}
	}
	return []language{
		{name: "fastapi with psycopg", build: python, dir: "fastapi", env: []string{"DRIVER=psycopg"}},
		{name: "fastapi with asyncpg", build: python, dir: "fastapi", env: []string{"DRIVER=asyncpg"}},
		{name: "express", build: node, dir: "express"},
		{name: "nethttp", build: golang, dir: "nethttp"},
		{name: "servlet", build: java, dir: "servlet"},
	}
}

func node(t *testing.T) []string {
	folder := strings.TrimSpace(run(t, ".", "../../scripts/npm-packages.sh", "express", "path"))
	require.FileExists(t, filepath.Join(filepath.Dir(folder), "complete"),
		"Express is not installed, install it: scripts/npm-packages.sh examples/middleware/express")
	return []string{"env", "NODE_PATH=" + folder, "node", "shop.js"}
}

func golang(t *testing.T) []string {
	program := filepath.Join(t.TempDir(), "shop")
	run(t, "nethttp", "go", "build", "-o", program, "./shop")
	return []string{program}
}

// tomcat are Tomcat 10 and the JDBC driver, as Debian packages them.
const tomcat = "/usr/share/java/tomcat10-*.jar:/usr/share/java/postgresql.jar"

func java(t *testing.T) []string {
	var jars []string
	for _, pattern := range strings.Split(tomcat, ":") {
		found, err := filepath.Glob(pattern)
		require.NoError(t, err)
		require.NotEmpty(t, found, "install them: apt-get install libtomcat10-java libpostgresql-jdbc-java")
		jars = append(jars, found...)
	}
	classes, path := t.TempDir(), strings.Join(jars, ":")
	run(t, "servlet", "javac", "-Xlint:all,-classfile,-path,-processing", "-Werror", "-cp", path, "-d", classes, "IdempotencyGuard.java", "Shop.java")
	return []string{"java", "-XX:TieredStopAtLevel=1", "-cp", path + ":" + classes, "Shop"}
}

func run(t *testing.T, dir string, command ...string) string {
	t.Helper()
	process := exec.CommandContext(t.Context(), command[0], command[1:]...)
	process.Dir = dir
	output, err := process.CombinedOutput()
	require.NoError(t, err, "%s", output)
	return string(output)
}

// shop is a running web server, or one that was killed.
type shop struct {
	language

	t       *testing.T
	url     string
	port    string
	db      *database
	psp     *provider
	argv    []string
	process *exec.Cmd
	log     *log
}

// database is what all shops share: one database, behind a PgBouncer that gives
// each transaction another connection.
type database struct {
	*pgtest.DB
	pooled string
}

func newDatabase(t *testing.T) *database {
	// Its synchronous standby is away. Only commits that ask for it wait.
	db := &database{DB: pgtest.Server(t, pgtest.WithSetting("synchronous_standby_names", "away"),
		pgtest.WithSetting("synchronous_commit", "local")).New(t)}
	admin := db.Conn(t)
	_, err := admin.Exec(t.Context(), `
		CREATE TABLE public.orders (order_id text PRIMARY KEY, trade int NOT NULL);
		GRANT SELECT, INSERT ON public.orders TO payonce_test_app;
		-- A commit of an order waits for whoever has its number locked, and a new claim
		-- for whoever has "claim" and its key.
		CREATE FUNCTION public.wait() RETURNS trigger LANGUAGE plpgsql AS $$
		BEGIN
		    PERFORM pg_advisory_xact_lock_shared(hashtext(NEW.order_id));
		    RETURN NULL;
		END $$;
		CREATE CONSTRAINT TRIGGER wait AFTER INSERT ON public.orders
		    DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION public.wait();
		CREATE TABLE public.waits (key text PRIMARY KEY);
		GRANT SELECT ON public.waits TO PUBLIC;
		CREATE FUNCTION public.wait_if_asked() RETURNS trigger LANGUAGE plpgsql AS $$
		BEGIN
		    PERFORM pg_advisory_xact_lock_shared(hashtext('claim ' || NEW.key));
		    IF NEW.key LIKE 'open-%' THEN
		        PERFORM set_config('lock_timeout', '1s', true);
		    END IF;
		    IF EXISTS (SELECT FROM public.waits AS w WHERE w.key = NEW.key) THEN
		        PERFORM set_config('synchronous_commit', 'on', true);
		    END IF;
		    RETURN NEW;
		END $$;
		CREATE TRIGGER wait_if_asked BEFORE INSERT ON guard.idempotency_keys
		    FOR EACH ROW EXECUTE FUNCTION public.wait_if_asked();
		-- The settings that people give to their roles.
		DO $do$
		DECLARE
		    v_setting text;
		BEGIN
		    FOREACH v_setting IN ARRAY ARRAY[
		        $$default_transaction_isolation = 'repeatable read'$$, $$statement_timeout = '20s'$$, $$lock_timeout = '20s'$$,
		        $$idle_in_transaction_session_timeout = '20s'$$, $$search_path = public$$]
		    LOOP
		        EXECUTE format('ALTER ROLE payonce_test_app IN DATABASE %I SET ', current_database()) || v_setting;
		    END LOOP;
		END $do$`)
	require.NoError(t, err)
	config, err := pgx.ParseConfig(db.AppURL)
	require.NoError(t, err)
	pgtest.PgBouncer(t, config, "server_round_robin = 1\nmax_client_conn = 1000\ndefault_pool_size = 40\nignore_startup_parameters = extra_float_digits\n")
	socket := filepath.Join(config.Host, ".s.PGSQL.6432")
	pooled, err := url.Parse(db.AppURL)
	require.NoError(t, err)
	pooled.Host, pooled.RawQuery = forward(t, socket), "sslmode=disable"
	db.pooled = pooled.String()
	return db
}

// forward gives a Unix socket a TCP port: the Java driver knows no other.
func forward(t *testing.T, socket string) string {
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := (&net.Dialer{}).DialContext(context.WithoutCancel(t.Context()), "unix", socket)
			if err != nil {
				_ = client.Close()
				continue
			}
			for _, pair := range [][2]net.Conn{{client, server}, {server, client}} {
				go func() {
					_, _ = io.Copy(pair[0], pair[1])
					_, _ = pair[0].Close(), pair[1].Close()
				}()
			}
		}
	}()
	return listener.Addr().String()
}

func open(t *testing.T, of language, db *database, psp *provider) *shop {
	port := freePort(t)
	s := &shop{language: of, t: t, port: port, url: "http://127.0.0.1:" + port, db: db, psp: psp, argv: of.build(t), log: &log{}}
	t.Cleanup(func() {
		s.kill()
		if t.Failed() {
			t.Logf("the log of the shop:\n%s", s.log.text())
		}
	})
	s.start()
	return s
}

func freePort(t *testing.T) string {
	address, err := freeport.Address(t.Context())
	require.NoError(t, err)
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	return port
}

func (s *shop) start() {
	s.process = exec.CommandContext(s.t.Context(), s.argv[0], s.argv[1:]...)
	s.process.Dir = s.dir
	s.process.Env = append(append(os.Environ(), s.env...), "PORT="+s.port, "UVICORN_PORT="+s.port, "DATABASE_URL="+s.db.pooled,
		"PROVIDER_URL="+s.psp.URL, "LEASE="+lease, "NO_PROXY=*")
	s.process.Stdout, s.process.Stderr = s.log, s.log
	s.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(s.t, s.process.Start())
	require.Eventually(s.t, func() bool {
		// On a port that is free, a dialer may meet itself: only an answer tells.
		got, err := s.send(s.t.Context(), http.MethodGet, "/", nil)
		return err == nil && got.status == http.StatusNotFound
	}, time.Minute, 50*time.Millisecond, "the shop takes requests: %s", lazily(s.log.text))
}

// kill ends the shop as a power cut does.
func (s *shop) kill() {
	_ = s.process.Process.Kill()
	_ = s.process.Wait()
}

// lazily is a text that is made when it is printed.
type lazily func() string

func (l lazily) String() string { return l() }

// log keeps what a shop writes, from both of its streams.
type log struct {
	mu sync.Mutex
	bytes.Buffer
}

func (l *log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Buffer.Write(p)
}

func (l *log) text() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.ToValidUTF8(l.String(), "?")
}
