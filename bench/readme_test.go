//go:build slow

package main

import (
	"fmt"
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/report"
)

func TestPagesQuoteTheStoredRun(t *testing.T) {
	t.Parallel()
	folder, err := newest("results")
	require.NoError(t, err)
	result, err := report.Read(folder)
	require.NoError(t, err)
	read := func(path string) string {
		text, err := os.ReadFile("../" + path)
		require.NoError(t, err)
		return string(text)
	}
	files, err := renderFiles(result, "bench/"+folder)
	require.NoError(t, err)
	for path, content := range files {
		require.Equal(t, content, read(path), "run `go run ./bench render`")
	}

	var want []string
	for _, row := range []struct{ experiment, operation, column string }{
		{"http", opGuarded, "400/s"}, {"clients", "Go, new key", ""}, {"http", opNewKey, "400/s"}, {"proxy", opProxyNewKey, "400/s"},
	} {
		for _, percentile := range []float64{50, 99} {
			f, ok := result.Figure(row.experiment, report.AddedName(row.operation, percentile), row.column)
			require.True(t, ok, row.operation)
			want = append(want, fmt.Sprintf("%.2f ms", f.Value))
		}
	}
	for _, readme := range []string{"README.md", "README.zh-CN.md"} {
		require.Equal(t, want, regexp.MustCompile(`-?\d+\.\d\d ms`).FindAllString(read(readme), -1), readme)
		require.Contains(t, read(readme), result.Parts["http"].Commit)
	}
}
