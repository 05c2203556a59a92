//go:build slow

package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestDoctorSaysThatAllIsWell(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, pgtest.Durable())
	text, code := command(t, "", "doctor", "--database-url", server.New(t).URL)
	require.Zero(t, code, text)
	require.Contains(t, text, "nothing has to be done")
	require.Contains(t, text, "NOTE  pg_cron_elsewhere", "notes are no reason to fail")
}
