package guardsql

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/tests/upgrade"
)

// lastRelease describes the newest release. Its checksum is the start of `sha256sum clients/guard.sql`.
var lastRelease = struct {
	schemaVersion, guardVersion int
	checksum                    string
}{43, 19, "d775e44b87e76bdd"}

// If the guard's SQL has changed since the last release, sql.GuardVersion must be raised. Otherwise the old and the
// new SQL would have the same version, and a client package of that release could install the old SQL over the new.
func TestChangedSQLHasANewVersion(t *testing.T) {
	t.Parallel()
	require.GreaterOrEqual(t, lastRelease.schemaVersion, upgrade.Releases[len(upgrade.Releases)-1].Schema, "update lastRelease")
	script := printed(t, Options{NoTransaction: true})
	if fmt.Sprintf("%.8x", sha256.Sum256([]byte(script))) != lastRelease.checksum {
		require.Equal(t, lastRelease.guardVersion+1, Version, "the guard's SQL has changed since the last release: raise sql.GuardVersion")
	}
}

func TestMigrateKeepsANewerGuard(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	install(t, db.URL, next(t, Version+1))
	require.ErrorContains(t, migrations.Apply(t.Context(), db.Conn(t)), fmt.Sprintf("guard version %d is installed", Version+1))
}
