//go:build slow && nightly

package migrations_test

import (
	"strconv"
	"testing"

	"github.com/payonce/payonce/internal/testkit/generated"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestSchemaIsTheSameOnEveryPostgreSQL(t *testing.T) {
	t.Parallel()
	for major := 15; major <= 18; major++ {
		t.Run(strconv.Itoa(major), func(t *testing.T) {
			server := pgtest.Server(t, pgtest.WithBinDir(pgtest.Programs(t, major)))
			generated.File(t, "sql/schema.sql", migrateAndDescribe(t, server.Empty(t)))
		})
	}
}
