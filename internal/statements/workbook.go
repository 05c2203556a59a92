package statements

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
)

// maxWorkbook limits an unpacked workbook, in bytes, because it is held in memory.
const maxWorkbook = 128 << 20

// readWorkbook converts each worksheet to CSV.
func readWorkbook(file *io.SectionReader, limits *budget) ([]part, error) {
	if file.Size() > maxWorkbook {
		return nil, fmt.Errorf("%w: the limit for a workbook is %d MiB", ErrTooLarge, maxWorkbook>>20)
	}
	book, err := excelize.OpenReader(file, excelize.Options{UnzipSizeLimit: maxWorkbook, UnzipXMLSizeLimit: maxWorkbook})
	if err != nil {
		return nil, fmt.Errorf("open the workbook: %w", err)
	}
	defer func() { _ = book.Close() }()
	if properties, err := book.GetWorkbookProps(); err == nil && properties.Date1904 != nil && *properties.Date1904 {
		return nil, errors.New("this workbook uses the 1904 date system: save the sheet as CSV")
	}
	var parts []part
	for _, name := range book.GetSheetList() {
		text, err := convertSheet(book, name, limits)
		if err != nil {
			return nil, fmt.Errorf("sheet %q: %w", name, err)
		}
		parts = append(parts, part{
			workbook: true, lines: bytes.Count(text, []byte("\n")) + 1,
			open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(text)), nil },
		})
	}
	return parts, nil
}

func convertSheet(book *excelize.File, name string, limits *budget) ([]byte, error) {
	rows, err := book.Rows(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	var text bytes.Buffer
	out := csv.NewWriter(&text)
	for rows.Next() {
		// A cell's display format may hide decimals or seconds.
		cells, err := rows.Columns(excelize.Options{RawCellValue: true})
		if err != nil {
			return nil, err
		}
		for i, cell := range cells {
			if err := limits.spend(int64(len(cell))+1, 0); err != nil {
				return nil, err
			}
			cells[i] = normalizeCell(cell)
		}
		if err := cmp.Or(limits.spend(1, 1), out.Write(cells)); err != nil {
			return nil, err
		}
	}
	out.Flush()
	return text.Bytes(), cmp.Or(rows.Error(), out.Error())
}

var (
	binaryFraction = regexp.MustCompile(`^-?\d+(\.\d{6,}|(\.\d+)?[eE]-\d+)$`)
	lineBreaks     = strings.NewReplacer("\r", " ", "\n", " ")
)

// normalizeCell turns a stored 0.28999999999999998 into the 0.29 that a spreadsheet shows.
func normalizeCell(cell string) string {
	if !binaryFraction.MatchString(cell) {
		return lineBreaks.Replace(clean(cell))
	}
	value, err := strconv.ParseFloat(cell, 64)
	if err == nil {
		value, err = strconv.ParseFloat(strconv.FormatFloat(value, 'g', 15, 64), 64)
	}
	if err != nil {
		return cell
	}
	return strconv.FormatFloat(value, 'f', -1, 64)
}
