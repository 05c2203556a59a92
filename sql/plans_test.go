package sql_test

import (
	"io/fs"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/sql"
)

// A search by kind must repeat the whole condition of movements_apart. Its first half also fits movements_back, and the
// planner reads all of that index if old statistics say that it is small.
func TestSearchesByKindFitOnlyOneIndex(t *testing.T) {
	t.Parallel()
	firstHalf := regexp.MustCompile(`kind <> '+charge'+\s+AND \w+\.kind COLLATE "C"`)
	require.NoError(t, fs.WalkDir(sql.Files, "payments", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		source, err := fs.ReadFile(sql.Files, name)
		assert.Empty(t, firstHalf.FindString(string(source)),
			"%s must say: kind <> 'charge' OR failure_kind IS NOT NULL", name)
		return err
	}))
}
