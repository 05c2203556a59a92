package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
)

const (
	completedKeys = "guard.idempotency_keys WHERE completed_at IS NOT NULL"
	walPosition   = "SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint"
)

// countCalls sums the calls of the operations whose names end in one of the routes.
func countCalls(ops []*load.Op, routes ...string) (calls int64) {
	for _, op := range ops {
		if slices.ContainsFunc(routes, func(route string) bool { return strings.HasSuffix(op.Name, route) }) {
			calls += op.Calls()
		}
	}
	return calls
}

// rowCount is an expected result of "SELECT count(*) FROM <from>". The field rows is a label for error messages, such
// as "completed keys".
type rowCount struct {
	rows, from string
	want       int64
}

func checkRows(ctx context.Context, db *benchdb.DB, tables []rowCount) error {
	for _, table := range tables {
		got, err := queryNumber(ctx, db, "SELECT count(*) FROM "+table.from)
		if err != nil {
			return err
		}
		if got != table.want {
			return fmt.Errorf("the requests left %d %s, not %d", got, table.rows, table.want)
		}
	}
	return nil
}

func queryNumber(ctx context.Context, db *benchdb.DB, sql string, args ...any) (number int64, err error) {
	if err := db.With(ctx, func(conn *pgx.Conn) error { return conn.QueryRow(ctx, sql, args...).Scan(&number) }); err != nil {
		return 0, fmt.Errorf("run %.60q: %w", sql, err)
	}
	return number, nil
}
