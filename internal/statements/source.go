package statements

import (
	"archive/zip"
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// The limits of one file, with all its parts.
const (
	// MaxSize limits a file, both packed and unpacked, in bytes.
	MaxSize  = 4 << 30
	maxLines = 10_000_000
	maxParts = 1000
	// An archive may expand to maxExpansion times its size, and always to minUnpacked.
	maxExpansion = 200
	minUnpacked  = 8 << 20
)

// ErrTooLarge means that a file exceeds a limit.
var ErrTooLarge = errors.New("the file is too large")

type opener func() (io.ReadCloser, error)

// part is one text of a file: all of it, a member of an archive, or a worksheet.
type part struct {
	// open returns UTF-8 without a byte order mark.
	open     opener
	lines    int
	workbook bool
}

// budget tracks a file's use of the limits.
type budget struct {
	maxBytes, size int64
	lines          int
}

func (b *budget) spend(size int64, lines int) error {
	if size < 0 || size > b.maxBytes-b.size {
		return fmt.Errorf("%w: it unpacks to more than %d MiB, the limit for its type and size", ErrTooLarge, b.maxBytes>>20)
	}
	b.size += size
	if b.lines += lines; b.lines > maxLines {
		return fmt.Errorf("%w: it has more than %d lines", ErrTooLarge, maxLines)
	}
	return nil
}

// unpack finds the texts of a plain file, a gzip or zip archive, or a workbook.
func unpack(file io.ReaderAt, size int64) ([]part, error) {
	if size > MaxSize {
		return nil, fmt.Errorf("%w: the limit is %d GiB", ErrTooLarge, MaxSize>>30)
	}
	start := make([]byte, 16)
	n, err := file.ReadAt(start, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read the file: %w", err)
	}
	limits := &budget{maxBytes: min(MaxSize, max(minUnpacked, maxExpansion*size))}
	open := func() (io.ReadCloser, error) { return io.NopCloser(io.NewSectionReader(file, 0, size)), nil }
	switch start = start[:n]; {
	case n == 0:
		return nil, errors.New("the file is empty")
	case bytes.HasPrefix(start, []byte("PK\x03\x04")):
		return unpackZip(file, size, limits)
	case bytes.HasPrefix(start, []byte("\xd0\xcf\x11\xe0")):
		return nil, errors.New("this is an .xls or encrypted workbook: save it as .xlsx without a password, or as CSV")
	case isJSON(start):
		return nil, errors.New("this is JSON: download the report as CSV (see docs/statements.md)")
	case bytes.HasPrefix(start, []byte("\x1f\x8b")):
		open = func() (io.ReadCloser, error) { return gzip.NewReader(io.NewSectionReader(file, 0, size)) }
	}
	text, err := decode(open, limits)
	return []part{text}, err
}

// isJSON looks behind the byte order mark, the zeros of UTF-16 and empty lines.
func isJSON(start []byte) bool {
	text := bytes.TrimLeft(start, "\ufeff\ufffd\x00 \t\r\n")
	return len(text) > 0 && (text[0] == '{' || text[0] == '[')
}

func unpackZip(file io.ReaderAt, size int64, limits *budget) ([]part, error) {
	archive, err := zip.NewReader(file, size)
	if err != nil {
		return nil, fmt.Errorf("open the zip: %w", err)
	}
	if len(archive.File) > maxParts {
		return nil, fmt.Errorf("%w: it contains more than %d files", ErrTooLarge, maxParts)
	}
	isWorkbook := slices.ContainsFunc(archive.File, func(f *zip.File) bool { return f.Name == "[Content_Types].xml" })
	if isWorkbook {
		limits.maxBytes = min(limits.maxBytes, maxWorkbook)
	}
	// Package zip fails on a member that exceeds its declared size.
	declared := *limits
	for _, member := range archive.File {
		if err := declared.spend(member.FileInfo().Size(), 0); err != nil {
			return nil, err
		}
	}
	if isWorkbook {
		return readWorkbook(io.NewSectionReader(file, 0, size), limits)
	}
	var parts []part
	for _, member := range archive.File {
		if member.FileInfo().IsDir() || strings.HasPrefix(member.Name, "__MACOSX/") {
			continue
		}
		if slices.Contains([]string{".zip", ".gz", ".xlsx", ".xls"}, strings.ToLower(filepath.Ext(member.Name))) {
			return nil, errors.New("the zip contains archives or workbooks: unpack it first")
		}
		text, err := decode(member.Open, limits)
		if err != nil {
			return nil, err
		}
		parts = append(parts, text)
	}
	return parts, nil
}

// decode measures a text against the limits and detects its encoding.
func decode(open opener, limits *budget) (part, error) {
	raw, err := open()
	if err != nil {
		return part{}, fmt.Errorf("open the file: %w", err)
	}
	defer func() { _ = raw.Close() }()
	linesBefore := limits.lines
	from, err := scanText(bufio.NewReaderSize(raw, maxLine), limits)
	return part{lines: limits.lines - linesBefore + 1, open: func() (io.ReadCloser, error) {
		raw, err := open()
		if err != nil {
			return nil, fmt.Errorf("open the file: %w", err)
		}
		return struct {
			io.Reader
			io.Closer
		}{transform.NewReader(raw, unicode.BOMOverride(from.NewDecoder())), raw}, nil
	}}, err
}

// scanText recognizes UTF-16 by its zeros. Other text that is not UTF-8 is GBK, as Chinese
// editions of Windows save it. A byte order mark overrides the result.
func scanText(text *bufio.Reader, limits *budget) (encoding.Encoding, error) {
	from := encoding.Nop
	if start, err := text.Peek(2); err == nil && start[0] == 0 {
		from = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	} else if err == nil && start[1] == 0 {
		from = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	}
	for {
		chunk, err := text.Peek(maxLine)
		atEnd := errors.Is(err, io.EOF)
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return nil, errors.New("the archive is truncated: download it again")
		}
		if err != nil && !atEnd {
			return nil, fmt.Errorf("read the file: %w", err)
		}
		if !atEnd { // stop at a line break, which splits no UTF-8 character
			if chunk = chunk[:bytes.LastIndexAny(chunk, "\r\n")+1]; len(chunk) == 0 {
				return nil, fmt.Errorf("a line is longer than %d kB: %w", maxLine>>10, errUnknown)
			}
		}
		if from == encoding.Nop && !utf8.Valid(chunk) {
			from = simplifiedchinese.GB18030
		}
		lines := max(bytes.Count(chunk, []byte("\n")), bytes.Count(chunk, []byte("\r")))
		if err := limits.spend(int64(len(chunk)), lines); err != nil || atEnd {
			return from, err
		}
		_, _ = text.Discard(len(chunk)) // they are buffered
	}
}
