//go:build slow

package drills

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	root     = "../../../"
	password = "secret"
	patience = 2 * time.Minute
)

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

// readBlocks returns the code blocks of one language between a heading of the manual and the next heading.
func readBlocks(t *testing.T, page, heading, language string) (blocks []string) {
	t.Helper()
	_, section, found := strings.Cut(readFile(t, root+"docs/"+page), "# "+heading+"\n")
	require.True(t, found, "%s has no heading %q", page, heading)
	section, _, _ = strings.Cut(section, "\n##")
	for _, block := range regexp.MustCompile("(?ms)^ *```"+language+"\n(.*?)^ *```$").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, strings.ReplaceAll(block[1], "'…'", "'"+password+"'"))
	}
	require.NotEmpty(t, blocks, "%s: %s", page, heading)
	return blocks
}

// await polls a condition on the test's goroutine.
func await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(100 * time.Millisecond) {
		require.False(t, time.Now().After(deadline), "still waiting for: %s", what)
	}
}
