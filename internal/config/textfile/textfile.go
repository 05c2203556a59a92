// Package textfile reads text files in the encodings that editors use, such as UTF-8 or UTF-16, with or without a byte
// order mark.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

var (
	utf16LE = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	utf16BE = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
)

// marks are the byte order marks. If one mark is a prefix of another, the longer mark comes first.
var marks = []struct {
	mark, name string
	encoding   encoding.Encoding
}{
	{"\xef\xbb\xbf", "UTF-8", unicode.UTF8},
	{"\xff\xfe\x00\x00", "UTF-32", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"\x00\x00\xfe\xff", "UTF-32", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{"\xff\xfe", "UTF-16", utf16LE},
	{"\xfe\xff", "UTF-16", utf16BE},
	{"\x84\x31\x95\x33", "GB 18030", simplifiedchinese.GB18030},
}

// Read reads a file, and converts it as Decode does.
func Read(path string) ([]byte, error) {
	content, err := os.ReadFile(path) //nolint:gosec // the operator names the file
	if err != nil {
		return nil, err
	}
	if content, err = Decode(content); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return content, nil
}

// Decode converts a file to UTF-8 without a byte order mark. A file that has no mark and is not UTF-16 is
// returned unchanged; use Check to validate it.
func Decode(content []byte) ([]byte, error) {
	for _, each := range marks {
		rest, found := bytes.CutPrefix(content, []byte(each.mark))
		if !found {
			continue
		}
		if text, whole := decoded(rest, each.encoding); whole {
			return text, nil
		}
		return nil, fmt.Errorf("the file begins as %s, but does not go on so: save it again as UTF-8", each.name)
	}
	// Detect UTF-16 without a byte order mark. UTF-8 text has no NUL bytes, whereas UTF-16 text that begins
	// with an ASCII character has a NUL in its first two bytes.
	if len(content) > 1 && (content[0] == 0) != (content[1] == 0) {
		utf16 := utf16LE
		if content[0] == 0 {
			utf16 = utf16BE
		}
		if text, whole := decoded(content, utf16); whole {
			return text, nil
		}
	}
	return content, nil
}

// decoded converts content from an encoding to UTF-8, and reports whether all of it was valid text.
func decoded(content []byte, from encoding.Encoding) ([]byte, bool) {
	text, err := from.NewDecoder().Bytes(content)
	return text, err == nil && !bytes.ContainsRune(text, utf8.RuneError) && !bytes.ContainsRune(text, 0)
}

// Check returns an error if text is not valid UTF-8. The error names the first invalid line, and says so if the text
// looks like GBK.
func Check(text []byte) error {
	valid := 0
	for valid < len(text) {
		r, size := utf8.DecodeRune(text[valid:])
		if r == utf8.RuneError && size == 1 {
			line := 1 + bytes.Count(text[:valid], []byte("\n"))
			return fmt.Errorf("line %d: %w: save the file as UTF-8", line, notUTF8(text))
		}
		valid += size
	}
	return nil
}

var (
	errNotUTF8 = errors.New("the text is not UTF-8")
	errGBK     = errors.New("the text is not UTF-8 but looks like GBK, which Chinese editions of Windows call ANSI")
)

// notUTF8 returns errGBK if all non-ASCII bytes form pairs in GBK's range of common Chinese characters. Text in a
// single-byte encoding rarely matches, because its accented letters usually occur one at a time.
func notUTF8(text []byte) error {
	for at := 0; at < len(text); at++ {
		if text[at] < utf8.RuneSelf {
			continue
		}
		if at++; text[at-1] < 0xa1 || at == len(text) || text[at] < 0xa1 {
			return errNotUTF8
		}
	}
	return errGBK
}
