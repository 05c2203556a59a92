package benchdb

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// NotDurableError says that a crash could lose a commit which the server has acknowledged.
type NotDurableError struct {
	// Settings names the settings that are off.
	Settings string
}

func (e NotDurableError) Error() string {
	return "commits are not durable (off: " + e.Settings + ")"
}

// Every value of synchronous_commit but off waits for the local flush.
const listOffSQL = `SELECT pg_catalog.string_agg(name, ', ')
  FROM pg_catalog.unnest(ARRAY['fsync', 'synchronous_commit', 'full_page_writes']) AS s (name)
 WHERE pg_catalog.current_setting(name) = 'off'`

// CheckDurable returns a NotDurableError unless the app role's commits in this database are durable.
func (d *DB) CheckDurable(ctx context.Context) error {
	return connect(ctx, d.AppURL, func(conn *pgx.Conn) error { return durable(ctx, conn) })
}

func durable(ctx context.Context, conn *pgx.Conn) error {
	var off *string
	if err := conn.QueryRow(ctx, listOffSQL).Scan(&off); err != nil {
		return fmt.Errorf("read the settings for durable commits: %w", err)
	}
	if off != nil {
		return NotDurableError{*off}
	}
	return nil
}
