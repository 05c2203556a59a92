//go:build slow && nightly

package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLatencyRunsWithoutGitHistory(t *testing.T) {
	t.Setenv("GIT_DIR", t.TempDir())
	var out strings.Builder
	o := runOptions{only: []string{"latency"}, scale: 0.01, dataDir: "/var/tmp"}
	result, err := o.run(t.Context(), &out)
	require.NoError(t, err)
	require.Empty(t, result.Parts["latency"].Release)
	require.Contains(t, out.String(), "leaving out the comparison with "+comparedVersion)
	require.NotContains(t, out.String(), "CPU", "short turns do not measure it")
	for _, row := range summaryRows {
		_, verdict := readRow(t, out.String(), row.label)
		require.NotContains(t, []string{"", notMeasured}, verdict)
	}
}
