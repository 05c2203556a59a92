// Package textfile reads text in UTF-8, or in UTF-16 with a byte order mark.
package textfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/payonce/payonce/internal/i18n"
)

// Decode converts text to UTF-8 without a byte order mark. It keeps invalid bytes, for the parser to refuse.
func Decode(content []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	return text, err
}

// DecodeSettings is like Decode, but turns invalid bytes into U+FFFD, so that a comment may be in any encoding. The
// caller must refuse that character in a value.
func DecodeSettings(content []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(unicode.UTF8.NewDecoder()), content)
	return text, err
}

// Read reads a file, and converts it as Decode does.
func Read(path string) ([]byte, error) {
	content, err := os.ReadFile(path) //nolint:gosec // the operator names the file
	if err != nil {
		return nil, err
	}
	return Decode(content)
}

// ReadAtMost returns the bytes of a file, unless there are more than limit.
func ReadAtMost(file io.Reader, limit int) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(file, int64(limit)+1))
	if len(content) > limit {
		return nil, fmt.Errorf("the file is larger than %d bytes", limit)
	}
	return content, err
}

// maxTable limits a spreadsheet's export, in bytes.
const maxTable = 64 << 20

// ReadTable reads a spreadsheet's export as Decode does, and ends each line with a line feed.
func ReadTable(file io.Reader) (string, error) {
	content, err := ReadAtMost(file, maxTable)
	if err != nil {
		return "", err
	}
	if content, err = Decode(content); err != nil {
		return "", err
	}
	if bytes.ContainsRune(content, 0) {
		return "", i18n.Errorf(i18n.Text{
			"this is not a text file: save the workbook as CSV, with IDs formatted as text",
			"这不是文本文件：请将编号设为文本格式，再将工作簿另存为 CSV",
		})
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(content)), nil
}
