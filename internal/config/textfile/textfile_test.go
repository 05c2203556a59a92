package textfile_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/config/textfile"
)

func TestOnlyAMarkChangesTheEncoding(t *testing.T) {
	t.Parallel()
	for content, want := range map[string][2]string{
		"":                      {"", ""},
		"a茶":                    {"a茶", "a茶"},
		"\ufeffa茶":              {"a茶", "a茶"},
		"\xff\xfea\x00\x36\x83": {"a茶", "a茶"},
		"\xfe\xff\x00a\x83\x36": {"a茶", "a茶"},
		"f\xfcr":                {"f\xfcr", "f\ufffdr"},
	} {
		text, err := textfile.Decode([]byte(content))
		require.NoError(t, err)
		settings, err := textfile.DecodeSettings([]byte(content))
		require.NoError(t, err)
		require.Equal(t, want, [2]string{string(text), string(settings)})
	}
}

func TestReadAtMost(t *testing.T) {
	t.Parallel()
	content, err := textfile.ReadAtMost(strings.NewReader("abc"), 3)
	require.NoError(t, err)
	require.Equal(t, "abc", string(content))
	_, err = textfile.ReadAtMost(strings.NewReader("abcd"), 3)
	require.ErrorContains(t, err, "larger than 3 bytes")
}
