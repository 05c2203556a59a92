//go:build slow

package reconciliation_test

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// The export's cursor belongs to one session, which PgBouncer must not give to another client meanwhile.
func TestLogKeepsItsSessionBehindPgBouncer(t *testing.T) {
	t.Parallel()
	s := openBusyShop(t, pgtest.New(t))
	config := s.Conn.Config().Copy()
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	pgtest.PgBouncer(t, config, "ignore_startup_parameters = search_path")
	connect := func() *pgx.Conn {
		conn, err := pgx.ConnectConfig(t.Context(), config)
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close(context.WithoutCancel(t.Context())) })
		return conn
	}
	other := connect()
	reader := &stalledReader{wait: func() error {
		_, err := other.Exec(t.Context(), "CLOSE ALL")
		return err
	}}
	require.NoError(t, (&reconciliation.Books{DB: connect()}).WriteLogCSV(t.Context(), reader, november))
	var want strings.Builder
	require.NoError(t, s.Owner.WriteLogCSV(t.Context(), &want, november))
	require.Equal(t, want.String(), reader.text.String())
}
