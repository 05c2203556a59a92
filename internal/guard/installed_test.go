package guard_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/sql"
)

func TestCheckInstalled(t *testing.T) {
	t.Parallel()
	conn := pgtest.Empty(t).Conn(t)
	require.ErrorContains(t, guard.CheckInstalled(t.Context(), conn), "payonce sql")
	run(t, conn, "CREATE SCHEMA guard")
	require.ErrorContains(t, guard.CheckInstalled(t.Context(), conn), "payonce sql")

	conn = pgtest.New(t).Conn(t)
	require.NoError(t, guard.CheckInstalled(t.Context(), conn))
	const setVersion = "CREATE OR REPLACE FUNCTION guard.version() RETURNS int IMMUTABLE RETURN %d"
	run(t, conn, "BEGIN;"+fmt.Sprintf(setVersion, sql.GuardVersion+1)+"; DISCARD PLANS")
	require.NoError(t, guard.CheckInstalled(t.Context(), conn))
	run(t, conn, fmt.Sprintf(setVersion, sql.GuardVersion-1)+"; DISCARD PLANS")
	require.ErrorContains(t, guard.CheckInstalled(t.Context(), conn), "payonce sql")
	run(t, conn, "ROLLBACK")
}
