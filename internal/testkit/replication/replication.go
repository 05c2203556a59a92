// Package replication controls a private PostgreSQL server and its standby, for tests of failovers.
package replication

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Server is a PostgreSQL server whose URL names a superuser.
type Server interface{ URL() string }

// Await makes every commit wait for the named standby; an empty name turns that off. The standby must be
// streaming, or nothing can commit.
func Await(ctx context.Context, primary Server, name string) error {
	conn, err := connect(ctx, primary)
	if err != nil {
		return fmt.Errorf("connect to the primary: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	for _, sql := range []string{
		"ALTER SYSTEM SET synchronous_standby_names = '" + name + "'", "SELECT pg_catalog.pg_reload_conf()",
	} {
		if _, err := conn.Exec(ctx, sql); err != nil {
			return fmt.Errorf("wait for standby %q: %w", name, err)
		}
	}
	for {
		var sync bool
		err := conn.QueryRow(ctx, "SELECT $1 = '' OR EXISTS (SELECT FROM pg_catalog.pg_stat_replication"+
			" WHERE application_name = $1 AND sync_state = 'sync')", name).Scan(&sync)
		if err != nil || sync {
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// Promote makes a standby a primary.
func Promote(ctx context.Context, standby Server) error {
	conn, err := connect(ctx, standby)
	if err != nil {
		return fmt.Errorf("connect to the standby: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	var promoted bool
	if err := conn.QueryRow(ctx, "SELECT pg_catalog.pg_promote(true, 60)").Scan(&promoted); err != nil {
		return fmt.Errorf("promote the standby: %w", err)
	}
	if !promoted {
		return errors.New("promote the standby: it was not promoted within 60 seconds")
	}
	return nil
}

// connect opens a connection to the default database, postgres, which every server has.
func connect(ctx context.Context, server Server) (*pgx.Conn, error) {
	config, err := pgx.ParseConfig(server.URL())
	if err != nil {
		return nil, err
	}
	config.Database = "postgres"
	return pgx.ConnectConfig(ctx, config)
}
