package providers_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
)

func TestEverySettingIsDocumented(t *testing.T) {
	t.Parallel()
	for _, d := range providers.All() {
		for _, page := range []string{d.Name + ".md", d.Name + ".zh-CN.md"} {
			text, err := os.ReadFile("../../docs/psp/" + page)
			require.NoError(t, err)
			for _, setting := range d.Settings {
				require.Regexp(t, "`"+providers.Variable(d.Name, setting.Key)+"(_FILE)?`", string(text), page)
			}
		}
	}
}

var (
	blocks = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	names  = regexp.MustCompile("`[^`\n]+`")
)

// The English and Chinese pages of a provider show the same commands, and name the same settings and fields.
func TestBothLanguagesSayTheSame(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("../../docs/psp/*.zh-CN.md")
	require.NoError(t, err)
	require.NotEmpty(t, pages)
	for _, page := range pages {
		facts := func(path string) (shown, named []string) {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			named = names.FindAllString(blocks.ReplaceAllString(string(text), ""), -1)
			slices.Sort(named)
			return blocks.FindAllString(string(text), -1), slices.Compact(named)
		}
		shown, named := facts(page)
		english, words := facts(strings.Replace(page, ".zh-CN", "", 1))
		require.Equal(t, english, shown, page)
		require.Equal(t, words, named, page)
	}
}
