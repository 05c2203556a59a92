//go:build slow && nightly && unix

package conformance_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// This counts the round trips of the Python setups that TestConformance leaves out. That test covers SQLAlchemy and
// PgBouncer.
func TestPythonRoundTrips(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t)
	asyncpg := []string{"DRIVER=asyncpg"}
	for _, s := range []*target{
		{name: "psycopg", runtime: "python", trips: buildPsycopgTrips(2)},
		{name: "asyncpg", runtime: "python", trips: promisedTrips, env: asyncpg},
	} {
		t.Run(s.name, func(t *testing.T) {
			s.setUp(t, server, func(runtime string) []string {
				command, err := clientapps.Build(t.Context(), findRoot(t), t.TempDir(), runtime)
				require.NoError(t, err)
				return command
			})
			checkRoundTrips(t, s)
		})
	}
}

func TestPythonPackageWithOlderLibraries(t *testing.T) {
	t.Parallel()
	runPythonTests(t, `PYTHONPATH=$VENV/fastapi-0.115 pytest tests/test_api.py tests/test_jobs.py tests/test_session*.py`)
}
