package docs_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// By default, curl doubles its delay after each try, and -s hides why it waits.
func TestPrintedRetriesAreShortAndShowTheirErrors(t *testing.T) {
	t.Parallel()
	retrying, found := regexp.MustCompile(`curl .*--retry .*`), 0
	for path, page := range pages(t) {
		for _, command := range retrying.FindAllString(strings.ReplaceAll(page, "\\\n", ""), -1) {
			require.Regexp(t, `^curl -\w*S.* --retry [1-5]?\d --retry-delay 1 `, command, path)
			found++
		}
	}
	require.Positive(t, found)
}
