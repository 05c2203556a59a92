package benchdb

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard/guardsql"
)

// ScratchPrefix begins the name of every database that a run creates on a borrowed server.
const ScratchPrefix = "payonce_overhead_"

const (
	oldestVersion = 15
	// contactTimeout limits the first connection. It leaves time for a serverless database to wake up.
	contactTimeout = 30 * time.Second
	// changeTimeout limits creating or dropping a database, which an interrupt does not stop. A drop waits for a
	// checkpoint.
	changeTimeout = 5 * time.Minute
)

// Lender describes a server of the user's own.
type Lender struct {
	// Address is the host and port that responded.
	Address, Role string
	// HasAppRole says whether payonce_app exists. The migrations need it, and would create it.
	HasAppRole bool
	// Leftovers are the role's scratch databases of other runs, which are still running or were killed.
	Leftovers []string
}

// loan is the use of such a server. The URL's own database is only read.
type loan struct {
	url, prefix string
	// created has the databases that may exist, including one whose CREATE DATABASE got no response.
	created []string
}

const describeLenderSQL = `SELECT r.rolname, r.rolcreatedb OR r.rolsuper, pg_catalog.pg_is_in_recovery(),
       pg_catalog.current_setting('server_version_num')::int / 10000,
       EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = 'payonce_app'),
       ARRAY(SELECT datname::text FROM pg_catalog.pg_database
              WHERE datdba = r.oid AND left(datname, length($1::text)) = $1::text ORDER BY 1)
  FROM pg_catalog.pg_roles AS r WHERE r.rolname = current_user`

// Borrow uses an existing server, as a role that needs only CREATEDB. Every database of the returned Server is a new
// one with a random name, and Stop drops them. No error contains the URL's password.
func Borrow(ctx context.Context, address string) (*Server, Lender, error) {
	var lender Lender
	url, err := postgres.TranslateURL(address)
	if err != nil {
		return nil, lender, err
	}
	if err := requireHost(url); err != nil {
		return nil, lender, err
	}
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()
	var mayCreate, isStandby bool
	var version int
	err = connect(ctx, url, func(conn *pgx.Conn) error {
		lender.Address = conn.PgConn().Conn().RemoteAddr().String()
		return conn.QueryRow(ctx, describeLenderSQL, ScratchPrefix).
			Scan(&lender.Role, &mayCreate, &isStandby, &version, &lender.HasAppRole, &lender.Leftovers)
	})
	switch {
	case err != nil:
		return nil, lender, err
	case version < oldestVersion:
		return nil, lender, fmt.Errorf("payonce needs PostgreSQL %d or newer, and this is %d", oldestVersion, version)
	case isStandby:
		return nil, lender, errors.New("this server is a standby, which takes no writes: name the primary")
	case !mayCreate:
		return nil, lender, fmt.Errorf("role %s lacks CREATEDB, which it needs for the scratch databases. "+
			"An administrator can run: ALTER ROLE %s CREATEDB;", lender.Role, pgx.Identifier{lender.Role}.Sanitize())
	}
	prefix := ScratchPrefix + strings.ToLower(rand.Text()[:8]) + "_"
	return &Server{loan: &loan{url: url, prefix: prefix}}, lender, nil
}

// requireHost refuses a URL that leaves its host to the environment. It also removes the variables that would supply
// any part of an address from this process, and so from its children. PGPASSWORD and the TLS settings still apply.
func requireHost(url string) error {
	const unnamed = "unnamed.invalid" // only parsed
	err := errors.Join(
		os.Unsetenv("PGSERVICE"), os.Unsetenv("PGPORT"), os.Unsetenv("PGDATABASE"), os.Setenv("PGHOST", unnamed))
	config, parsing := postgres.ParseConfig(url)
	if err := errors.Join(err, parsing, os.Unsetenv("PGHOST")); err != nil {
		return err
	}
	if config.ConnConfig.Host == unnamed {
		return errors.New("the URL names no host, and PGHOST is not used. " +
			"For a Unix socket, add ?host=/var/run/postgresql")
	}
	return nil
}

// replaceDatabase returns a result of postgres.TranslateURL with another database, whose name needs no quoting.
func replaceDatabase(url, name string) string {
	rest, isURL := strings.CutPrefix(url, "postgres://")
	if !isURL {
		return url + " dbname=" + name // The last one counts.
	}
	credentials := ""
	if at := strings.IndexAny(rest, "@/"); at >= 0 && rest[at] == '@' {
		credentials, rest = rest[:at], rest[at:]
	}
	address, query, _ := strings.Cut(rest, "?")
	hosts, _, _ := strings.Cut(address, "/")
	parameters := slices.DeleteFunc(strings.Split(query, "&"), func(parameter string) bool {
		return strings.HasPrefix(parameter, "dbname=") || strings.HasPrefix(parameter, "database=")
	})
	return strings.TrimSuffix("postgres://"+credentials+hosts+"/"+name+"?"+strings.Join(parameters, "&"), "?")
}

// checkDatabase keeps the run out of the user's own database, to which a pooler may lead whatever name it is given.
func checkDatabase(ctx context.Context, conn *pgx.Conn, want string) error {
	var got string
	if err := conn.QueryRow(ctx, "SELECT pg_catalog.current_database()").Scan(&got); err != nil {
		return fmt.Errorf("read the database's name: %w", err)
	}
	if got != want {
		return fmt.Errorf("the connection to %s led to the database %s: connect without a pooler", want, got)
	}
	return nil
}

// create returns the name of a new scratch database.
func (l *loan) create(ctx context.Context, name string) (string, error) {
	name = l.prefix + strings.TrimPrefix(name, "bench_")
	return name, connect(ctx, l.url, func(conn *pgx.Conn) error {
		// An abandoned CREATE DATABASE could commit after the DROP has found nothing.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), changeTimeout)
		defer cancel()
		// template1 may be in use, or hold the user's objects.
		_, err := conn.Exec(ctx, "CREATE DATABASE "+name+" TEMPLATE template0")
		if err == nil || conn.IsClosed() { // A refusal leaves the connection open, and no database.
			l.created = append(l.created, name)
		}
		if err == nil { // Sessions of other roles would keep the DROP waiting.
			_, err = conn.Exec(ctx, "REVOKE ALL ON DATABASE "+name+" FROM PUBLIC")
		}
		if err != nil {
			return fmt.Errorf("create a scratch database: %w", err)
		}
		return nil
	})
}

func (l *loan) dropAll(ctx context.Context) error {
	var failure error
	left := ""
	for _, name := range l.created {
		if err := l.drop(ctx, name); err != nil {
			failure, left = err, left+"\n  DROP DATABASE IF EXISTS "+name+";"
		}
	}
	l.created = nil
	if failure != nil {
		return fmt.Errorf("drop the scratch databases: %w\nRemove them with:%s", failure, left)
	}
	return nil
}

func (l *loan) drop(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	return connect(ctx, l.url, func(conn *pgx.Conn) error {
		// The role's own timeouts may be shorter than a checkpoint.
		if _, err := conn.Exec(ctx, "SET statement_timeout = 0; SET lock_timeout = 0"); err != nil {
			return err
		}
		// FORCE ends a statement that an interrupt has left running, but it may be refused while autovacuum works in
		// the database. A plain DROP stops autovacuum.
		var err error
		for _, option := range []string{" WITH (FORCE)", "", " WITH (FORCE)"} {
			if _, err = conn.Exec(ctx, "DROP DATABASE IF EXISTS "+name+option); err == nil {
				break
			}
		}
		return err
	})
}

// GuardDatabase creates a database that has only the guard. It grants access to the connection's own role, so that the
// install does not create payonce_app.
func (l *Server) GuardDatabase(ctx context.Context, name string) (*DB, error) {
	var script strings.Builder
	if err := guardsql.Print(&script, guardsql.Options{}); err != nil {
		return nil, err
	}
	db, err := l.EmptyDatabase(ctx, name)
	if err != nil {
		return nil, err
	}
	return db, db.With(ctx, func(conn *pgx.Conn) error {
		for _, sql := range []string{"SELECT set_config('payonce.role', current_user, false)", script.String()} {
			if _, err := conn.Exec(ctx, sql); err != nil {
				return fmt.Errorf("install the guard: %w", err)
			}
		}
		return nil
	})
}
