//go:build slow

package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The READMEs say of a charge's cost what the newest stored run says of half load.
func TestReadmeVerdict(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../" + documentFile)
	require.NoError(t, err)
	rows := regexp.MustCompile(`, p50 / p99 \|.*`).FindAllString(string(page), -1)
	require.Len(t, rows, 3, "handler, API and proxy")
	figures := regexp.MustCompile(`-?\d+\.\d\d`)
	for _, readme := range []string{"../README.md", "../README.zh-CN.md"} {
		text, err := os.ReadFile(readme)
		require.NoError(t, err)
		var quoted []string
		for _, figure := range regexp.MustCompile(`(-?\d+\.\d\d) ms`).FindAllStringSubmatch(string(text), -1) {
			quoted = append(quoted, figure[1])
		}
		require.Equal(t, figures.FindAllString(strings.Join(rows, " "), -1), quoted, readme)
	}
}
