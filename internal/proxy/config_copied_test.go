package proxy_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/proxy"
)

func TestACopiedRoutesFileIsRejectedWithItsCause(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"service:\u00a0shop\n":                          "line 1 has a non-breaking space (U+00A0): use a plain space",
		"# a\u00a0b\nroutes:\n\u3000- path: /pay\n":     "line 3 has a special space (U+3000)",
		"service: shop\ndefaults:\n\tguard: required\n": "line 3 is indented with a tab: use plain spaces",
		"```yaml\nservice: shop\n```\n":                 "line 1 is a Markdown fence",
		"service：shop\n":                                "line 1 has the character ：",
		"a\x00:\x00 \x00b\x00\n\x00":                    "save the file as UTF-8",
		"\u200bservice: shop\n":                         "line 1 has an invisible character (U+200B)",
	} {
		_, err := proxy.ParseConfig([]byte(content))
		require.ErrorContains(t, err, want)
	}
	_, err := proxy.ParseConfig([]byte("service: shop # a\u00a0b\n" + scopeLine))
	require.NoError(t, err)
}
