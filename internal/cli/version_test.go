package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A program that was built without a version stamp still reports a version.
func TestVersionCommand(t *testing.T) {
	t.Parallel()
	root := newRoot()
	var output strings.Builder
	root.SetOut(&output)
	root.SetArgs([]string{"version"})
	require.NoError(t, root.ExecuteContext(t.Context()))
	require.Regexp(t, regexp.MustCompile(`^payonce \S+ \(.*go\S+, \w+/\w+\)\nschema version \d+\n$`), output.String())
}
