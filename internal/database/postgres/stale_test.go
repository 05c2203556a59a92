package postgres_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// A call that was blocked by a migration may fail because the migration removed
// something that it uses. The call had no effect, so it must be retryable.
func TestCallsThatAMigrationOvertakes(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	owner, migration := db.Conn(t), db.Conn(t)
	for name, test := range map[string]struct{ before, call, change, state string }{
		"a column": {"CREATE TABLE public.a (n int)", "SELECT count(n) FROM public.a", "ALTER TABLE public.a RENAME n TO m", "42703"},
		"a table":  {"CREATE TABLE public.b (n int)", "SELECT count(*) FROM public.b", "DROP TABLE public.b", "42P01"},
		"a function": {
			`CREATE TABLE public.c (n int);
			 CREATE FUNCTION public.inner() RETURNS int LANGUAGE sql AS 'SELECT 1';
			 CREATE FUNCTION public.outer() RETURNS int LANGUAGE plpgsql AS 'BEGIN LOCK TABLE public.c; RETURN public.inner(); END'`,
			"SELECT public.outer()", "LOCK TABLE public.c; DROP FUNCTION public.inner()", "42883",
		},
		"a type": {
			`CREATE TYPE public.d AS (n int);
			 CREATE FUNCTION public.made() RETURNS public.d LANGUAGE plpgsql AS 'BEGIN RETURN ROW(1); END'`,
			"SELECT (public.made()).n", "DROP TYPE public.d CASCADE", "XX000",
		},
		"what a prepared statement returns": {
			"CREATE TABLE public.e (n int); INSERT INTO public.e VALUES (1)", "SELECT n FROM public.e",
			"ALTER TABLE public.e ALTER n TYPE bigint", "0A000",
		},
	} {
		_, err := owner.Exec(t.Context(), test.before)
		require.NoError(t, err, name)
		config, err := pgxpool.ParseConfig(db.URL)
		require.NoError(t, err)
		config.MaxConns = 1
		var prepared []string
		if test.state == "0A000" {
			prepared = append(prepared, test.call)
		}
		pool, err := postgres.OpenConfig(t.Context(), config, prepared...)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		var answer int
		ask := func() error { return pool.QueryRow(t.Context(), test.call).Scan(&answer) }

		tx, err := migration.Begin(t.Context())
		require.NoError(t, err)
		_, err = tx.Exec(t.Context(), test.change)
		require.NoError(t, err, name)
		asked := make(chan error, 1)
		go func() { asked <- ask() }()
		for waiting := false; !waiting; time.Sleep(time.Millisecond) {
			require.NoError(t, owner.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_stat_activity
				 WHERE datname = current_database() AND wait_event_type = 'Lock')`).Scan(&waiting))
		}
		require.NoError(t, tx.Commit(t.Context()))
		err = <-asked
		require.Equal(t, test.state, postgres.SQLState(err), "%s: %v", name, err)
		require.True(t, postgres.IsRetryable(err), "%s: %v", name, err)
		if prepared != nil {
			require.NoError(t, ask(), "its connection is not used again")
		}
	}
}

// PostgreSQL refuses a connection to a database that does not exist. That error must be retryable, because the server
// may be a standby that has not yet received the database or the role.
func TestRefusedConnectionIsNoFaultOfTheCall(t *testing.T) {
	t.Parallel()
	config, err := pgx.ParseConfig(pgtest.New(t).AppURL)
	require.NoError(t, err)
	config.Database = "not_here_yet"
	_, err = pgx.ConnectConfig(t.Context(), config)
	require.Equal(t, "3D000", postgres.SQLState(err), "%v", err)
	require.True(t, postgres.IsRetryable(err))
}

func TestOnlyKnownInternalErrorsAreRetryable(t *testing.T) {
	t.Parallel()
	for message, retryable := range map[string]bool{
		"postmaster was shut down, exiting":           true,
		"could not find valid entry for shard 102010": true,
		"unrecognized node type: 7":                   false,
	} {
		require.Equal(t, retryable, postgres.IsRetryable(&pgconn.PgError{Code: "XX000", Message: message}), message)
	}
}
