package browser_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each code block in docs/browsers.md must name its source file, and must appear unchanged in that file.
func TestGuideShowsTheAppsCode(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../../docs/browsers.md")
	require.NoError(t, err)
	blocks := regexp.MustCompile("(?s)(?:<!-- from (\\S+) -->\n)?```(?:js|python)\n(.*?)```").FindAllStringSubmatch(string(guide), -1)
	require.NotEmpty(t, blocks)
	for _, block := range blocks {
		source, err := os.ReadFile(block[1])
		require.NoError(t, err, block[2])
		require.Contains(t, string(source), "\n"+block[2])
	}
}
