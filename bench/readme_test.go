//go:build slow

package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/report"
)

func TestPagesQuoteTheStoredRun(t *testing.T) {
	t.Parallel()
	result, err := report.Read("results")
	require.NoError(t, err)
	read := func(path string) string {
		text, err := os.ReadFile("../" + path)
		require.NoError(t, err)
		return string(text)
	}
	files, err := renderFiles(result, os.DirFS(".."))
	require.NoError(t, err)
	for path, content := range files {
		require.Equal(t, content, read(path), "run `go run ./bench render`")
	}
}
