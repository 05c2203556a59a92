package textfile_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"pgregory.net/rapid"

	"github.com/payonce/payonce/internal/config/textfile"
)

// Any text is decoded unchanged, whichever encoding an editor saved it in.
func TestEveryText(t *testing.T) {
	t.Parallel()
	saved := map[string]encoding.Encoding{
		"UTF-8": unicode.UTF8, "UTF-8 with a mark": unicode.UTF8BOM,
		"UTF-16LE":                unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16BE":                unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
		"UTF-32LE":                utf32.UTF32(utf32.LittleEndian, utf32.UseBOM),
		"UTF-32BE":                utf32.UTF32(utf32.BigEndian, utf32.UseBOM),
		"UTF-16LE without a mark": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
		"UTF-16BE without a mark": unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
	}
	rapid.Check(t, func(t *rapid.T) {
		text := "# " + strings.NewReplacer("\x00", "", "\ufffd", "").Replace(rapid.String().Draw(t, "text"))
		name := rapid.SampledFrom([]string{
			"UTF-8", "UTF-8 with a mark", "UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE", "UTF-16LE without a mark", "UTF-16BE without a mark",
		}).Draw(t, "saved as")
		content, err := saved[name].NewEncoder().Bytes([]byte(text))
		require.NoError(t, err)
		got, err := textfile.Decode(content)
		require.NoError(t, err)
		require.Equal(t, text, string(got), name)
		require.NoError(t, textfile.Check(got))
	})
}

func TestOtherFiles(t *testing.T) {
	t.Parallel()
	chinese, err := simplifiedchinese.GBK.NewEncoder().String("a: 1\n# 支付 / 退款\n")
	require.NoError(t, err)
	german, err := charmap.Windows1252.NewEncoder().String("# für\n")
	require.NoError(t, err)
	for content, told := range map[string]string{
		chinese:                    "line 2: the text is not UTF-8 but looks like GBK",
		german:                     "line 1: the text is not UTF-8: save",
		"a\nb\xc3":                 "line 2: the text is not UTF-8: save",
		"\x84\x31\x95\x33\xd6\xa7": "",
		"":                         "",
		"a":                        "",
		"\xef\xbb\xbf":             "",
	} {
		text, err := textfile.Decode([]byte(content))
		require.NoError(t, err)
		if told == "" {
			require.NoError(t, textfile.Check(text))
			continue
		}
		require.Equal(t, content, string(text), "as it is")
		require.ErrorContains(t, textfile.Check(text), told)
	}
	for content, told := range map[string]string{
		"\xff\xfea\x00b":         "begins as UTF-16",
		"\xfe\xff\xd8\x00":       "begins as UTF-16",
		"\xff\xfea\x00\x00\x00":  "begins as UTF-16",
		"\xef\xbb\xbf\xd6\xd0":   "begins as UTF-8",
		"\xff\xfe\x00\x00a\x00a": "begins as UTF-32",
	} {
		_, err := textfile.Decode([]byte(content))
		require.ErrorContains(t, err, told)
	}
}
