package cli

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMisplacedDatabaseURLIsNotPrinted(t *testing.T) {
	t.Parallel()
	report := func(args ...string) string {
		root := newRoot()
		root.SetArgs(args)
		root.SetOut(io.Discard)
		err := execute(t.Context(), root)
		require.Error(t, err)
		return hidePasswords(err.Error(), args)
	}
	for _, url := range []string{
		"postgres://owner:s3cret@db/payonce", `postgres://owner:s3cret"/\@db`, "host=db password = 's3cret'",
		"postgres://db/payonce?password=s3cret",
	} {
		for _, args := range [][]string{{url}, {"migrate", url}, {"orders", url}, {"orders", "list", "--limit", url}} {
			require.NotContains(t, report(args...), "s3cret", args)
		}
	}
	require.Contains(t, report("migrate", "postgres://owner@db:5432/payonce"), "postgres://owner@db:5432/payonce")
}
