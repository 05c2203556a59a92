package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard/guardsql"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

func TestProxyKeepsANewerGuardThatStandsAlone(t *testing.T) {
	t.Parallel()
	for newer, wantSchema := range []int32{migrations.Newest, 0} {
		db := pgtest.Empty(t)
		conn := db.Conn(t)
		var script strings.Builder
		require.NoError(t, guardsql.Print(&script, guardsql.Options{}))
		pgtest.RunScript(t, conn, script.String())
		pgtest.RunScript(t, conn, fmt.Sprintf(
			"CREATE OR REPLACE FUNCTION guard.version() RETURNS int LANGUAGE sql AS 'SELECT %d'", guardsql.Version+newer))

		var s proxySettings
		s.databaseURL, s.autoMigrate = db.URL, true
		require.NoError(t, s.checkGuard(t.Context(), db.URL, newLog()))
		schema, _, err := migrations.Versions(t.Context(), conn)
		require.NoError(t, err)
		require.Equal(t, wantSchema, schema)
		version, err := migrations.ReadGuardVersion(t.Context(), conn)
		require.NoError(t, err)
		require.Equal(t, guardsql.Version+newer, version)
	}
}

func TestProxyNeedsOnlyTheGuardsRightsBesideThePaymentAPI(t *testing.T) {
	t.Parallel()
	db := pgtest.Unused(t)
	conn := db.Conn(t)
	pgtest.RunScript(t, conn, `
		REVOKE USAGE ON SCHEMA payments FROM payonce_app;
		REVOKE SELECT ON public.payonce_schema_version FROM payonce_app`)
	var s proxySettings
	require.NoError(t, s.checkGuard(t.Context(), db.AppURL, newLog()))

	pgtest.RunScript(t, conn, fmt.Sprintf(
		"CREATE OR REPLACE FUNCTION guard.version() RETURNS int LANGUAGE sql AS 'SELECT %d'", guardsql.Version-1))
	require.ErrorContains(t, s.checkGuard(t.Context(), db.AppURL, newLog()), "the guard is missing or too old")
}
