// Package benchdb provides the benchmark's environment: a private PostgreSQL server with durable commits or the user's
// own server, its databases, and a description of the machine.
package benchdb

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/migrations"
)

// appRole is the role that the measured calls use. Like a real service, it has only the privileges of payonce_app.
const (
	appRole     = "payonce_bench_app"
	appPassword = "payonce_bench_app" //nolint:gosec // of a server that only this machine reaches, for minutes
)

const createRoles = "CREATE ROLE payonce_app NOLOGIN; CREATE ROLE " + appRole + " LOGIN PASSWORD '" + appPassword + "' IN ROLE payonce_app"

// settings returns the settings that differ from PostgreSQL's defaults. None of them weakens durability. Start verifies
// that commits are still durable. The statistics are on because most production servers pay for them.
func settings() map[string]string {
	return map[string]string{
		"shared_preload_libraries": "pg_stat_statements",
		"pg_stat_statements.track": "top",
		"track_io_timing":          "on",
		"track_wal_io_timing":      "on",
		"max_connections":          "400",
		"shared_buffers":           "2GB",
		"max_wal_size":             "8GB",
		"min_wal_size":             "1GB",
	}
}

// plainWAL is the number of WAL segments that a short run writes, with room to spare.
const plainWAL = 16

// recycleWAL makes PostgreSQL create WAL segments in advance. A new server creates each 16 MB segment on demand, which
// blocks all commits for tens of milliseconds. A long-running server does not have those stalls, because it recycles
// old segments.
const recycleWAL = `SELECT pg_catalog.pg_logical_emit_message(false, 'bench', ''), pg_catalog.pg_switch_wal()
  FROM pg_catalog.generate_series(1, %d);
CHECKPOINT`

// Server is a running PostgreSQL server.
type Server struct {
	// Then is optional SQL to run in each database after the migrations, for example to measure a modified guard.
	Then string

	cluster *localpg.Cluster
	dir     string
	// loan is set in place of cluster and dir if the server is the user's own.
	loan *loan
	// reading is the total CPU time spent inside Server.Work. Server.Work subtracts it from this process's CPU time, so
	// that measuring does not count as load.
	reading time.Duration
}

// Start starts the server, with its files in a new folder below dir. The folder must be on a disk, because flushes cost
// nothing on an in-memory file system.
func Start(ctx context.Context, dir string) (*Server, error) {
	return new(Server).startBelow(ctx, dir, settings(), 60)
}

// StartPlain is Start for a short run. The server needs no extension, and no more memory than PostgreSQL's default.
func StartPlain(ctx context.Context, dir string) (*Server, error) {
	settings := map[string]string{"shared_preload_libraries": "", "min_wal_size": fmt.Sprintf("%dMB", 16*plainWAL)}
	return new(Server).startBelow(ctx, dir, settings, plainWAL)
}

func (l *Server) startBelow(ctx context.Context, dir string, settings map[string]string, wal int) (*Server, error) {
	folder, err := os.MkdirTemp(dir, "payonce-bench-")
	if err != nil {
		return nil, fmt.Errorf("make a folder for the server: %w", err)
	}
	l.dir = folder
	if err := l.start(ctx, settings, wal); err != nil {
		return nil, errors.Join(err, l.Stop(context.WithoutCancel(ctx)))
	}
	return l, nil
}

func (l *Server) start(ctx context.Context, settings map[string]string, walSegments int) error {
	if inMemory(l.dir) {
		return fmt.Errorf("%s is a file system in memory: name a folder on a disk with --data-dir", l.dir)
	}
	// PostgreSQL's system account must be able to enter the folder.
	if err := os.Chmod(l.dir, 0o755); err != nil { //nolint:gosec // see above
		return fmt.Errorf("open the server's folder: %w", err)
	}
	var err error
	l.cluster, err = localpg.Start(ctx, localpg.Options{DataDir: l.dir, Database: "postgres", Settings: settings})
	if err != nil {
		return err
	}
	return l.With(ctx, "postgres", func(conn *pgx.Conn) error {
		if err := durable(ctx, conn); err != nil {
			return err
		}
		if _, err := conn.Exec(ctx, createRoles); err != nil {
			return fmt.Errorf("make the role for the benchmark: %w", err)
		}
		if _, err := conn.Exec(ctx, fmt.Sprintf(recycleWAL, walSegments)); err != nil {
			return fmt.Errorf("make segments of WAL in advance: %w", err)
		}
		return nil
	})
}

// Stop shuts the server down, and removes its files. On a borrowed server, it only drops the scratch databases.
func (l *Server) Stop(ctx context.Context) error {
	if l.loan != nil {
		return l.loan.dropAll(ctx)
	}
	var err error
	if l.cluster != nil {
		err = l.cluster.Stop(ctx)
	}
	return errors.Join(err, os.RemoveAll(l.dir))
}

// Dir is the folder of the server's files.
func (l *Server) Dir() string { return l.dir }

// With runs the given function on a connection of the superuser, or on a borrowed server of the user's role.
func (l *Server) With(ctx context.Context, database string, do func(*pgx.Conn) error) error {
	return connect(ctx, l.urlOf(database, nil), func(conn *pgx.Conn) error {
		if l.loan != nil {
			if err := checkDatabase(ctx, conn, database); err != nil {
				return err
			}
		}
		return do(conn)
	})
}

// inspect runs the given function in a database that existed before the run.
func (l *Server) inspect(ctx context.Context, do func(*pgx.Conn) error) error {
	if l.loan != nil {
		return connect(ctx, l.loan.url, do)
	}
	return l.With(ctx, "postgres", do)
}

func connect(ctx context.Context, url string, do func(*pgx.Conn) error) error {
	conn, err := postgres.Connect(ctx, url)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	return do(conn)
}

func (l *Server) urlOf(database string, as *url.Userinfo) string {
	if l.loan != nil {
		return replaceDatabase(l.loan.url, database)
	}
	u, err := url.Parse(l.cluster.URL())
	if err != nil {
		return l.cluster.URL()
	}
	u.Path = "/" + database
	if as != nil {
		u.User = as
	}
	return u.String()
}

// DB is a migrated database of the server.
type DB struct {
	server *Server
	Name   string
	// URL connects as the superuser. AppURL connects as a role with only the privileges of payonce_app.
	// On a borrowed server, both connect as the user's role.
	URL    string
	AppURL string
}

// EmptyDatabase creates a database without a schema.
func (l *Server) EmptyDatabase(ctx context.Context, name string) (*DB, error) {
	if l.loan != nil {
		scratch, err := l.loan.create(ctx, name)
		if err != nil {
			return nil, err
		}
		return l.Find(scratch), nil
	}
	err := l.With(ctx, "postgres", func(conn *pgx.Conn) error {
		if _, err := conn.Exec(ctx, "CREATE DATABASE "+pgx.Identifier{name}.Sanitize()); err != nil {
			return fmt.Errorf("create database %s: %w", name, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return l.Find(name), nil
}

// Find returns an existing database.
func (l *Server) Find(name string) *DB {
	return &DB{
		server: l, Name: name, URL: l.urlOf(name, nil),
		AppURL: l.urlOf(name, url.UserPassword(appRole, appPassword)),
	}
}

// Database creates a migrated database.
func (l *Server) Database(ctx context.Context, name string) (*DB, error) {
	db, err := l.EmptyDatabase(ctx, name)
	if err != nil {
		return nil, err
	}
	return db, db.With(ctx, func(conn *pgx.Conn) error {
		if err := migrations.Apply(ctx, conn); err != nil {
			return err
		}
		if _, err := conn.Exec(ctx, l.Then); err != nil {
			return fmt.Errorf("change database %s: %w", name, err)
		}
		return nil
	})
}

// With runs the given function on a connection of the superuser.
func (d *DB) With(ctx context.Context, do func(*pgx.Conn) error) error {
	return d.server.With(ctx, d.Name, do)
}

// Exec runs statements as the superuser.
func (d *DB) Exec(ctx context.Context, sql string, args ...any) error {
	return d.With(ctx, func(conn *pgx.Conn) error {
		if _, err := conn.Exec(ctx, sql, args...); err != nil {
			return fmt.Errorf("run %.60q: %w", sql, err)
		}
		return nil
	})
}

// Grant lets the benchmark's role use the baseline tables and functions that an experiment created in a schema.
func (d *DB) Grant(ctx context.Context, schema string) error {
	if d.server.loan != nil {
		return nil // The user's role owns them.
	}
	name := pgx.Identifier{schema}.Sanitize()
	return d.Exec(ctx, "GRANT USAGE ON SCHEMA "+name+" TO payonce_app; "+
		"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA "+name+" TO payonce_app; "+
		"GRANT USAGE ON ALL SEQUENCES IN SCHEMA "+name+" TO payonce_app; "+
		"GRANT EXECUTE ON ALL ROUTINES IN SCHEMA "+name+" TO payonce_app")
}

// At returns the same database, reached through another address, such as a proxy's.
func (d *DB) At(address string) (*DB, error) {
	at, err := url.Parse(d.AppURL)
	if err != nil {
		return nil, fmt.Errorf("read the app role's URL: %w", err)
	}
	at.Host = address
	seen := *d
	seen.AppURL = at.String()
	return &seen, nil
}

// Address is where the server listens.
func (d *DB) Address() (string, error) {
	u, err := url.Parse(d.URL)
	if err != nil {
		return "", fmt.Errorf("read the server's URL: %w", err)
	}
	return net.JoinHostPort(u.Hostname(), u.Port()), nil
}
