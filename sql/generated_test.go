package sql_test

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/suites/upgrade"
	"github.com/payonce/payonce/internal/testkit/generated"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/sql"
)

// retired.txt names the functions that a release or a migration left in a database, and that have no source any more.
func TestGeneratedRetiredFunctions(t *testing.T) {
	t.Parallel()
	created := regexp.MustCompile(`(?m)^CREATE FUNCTION (\w+\.\w+)\(|ALTER FUNCTION (\w+\.).* RENAME TO (\w+)`)
	names := map[string]bool{}
	collect := func(script []byte) {
		for line := range strings.Lines(string(script)) {
			if !strings.Contains(line, " FUNCTION ") {
				continue
			}
			if found := created.FindStringSubmatch(line); found != nil {
				names[strings.Join(found[1:], "")] = true
			}
		}
	}
	for _, release := range upgrade.Releases {
		dump, err := release.ReadRecord("sql")
		require.NoError(t, err)
		collect(dump)
	}
	for _, file := range upgrade.Copy(migrations.Files) {
		collect(file.Data)
	}
	for _, file := range upgrade.Copy(sql.Files) {
		for _, signature := range sql.ListSignatures(string(file.Data)) {
			name, _, _ := strings.Cut(signature, "(")
			delete(names, name)
		}
	}
	generated.File(t, "sql/retired.txt", strings.Join(slices.Sorted(maps.Keys(names)), "\n")+"\n")
}
