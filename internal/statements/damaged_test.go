package statements_test

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/xuri/excelize/v2"
)

// WeChat Pay cuts a long product name after a number of bytes, which may be inside a character.
func TestOneByteDoesNotChangeTheEncoding(t *testing.T) {
	t.Parallel()
	_, want, err := read([]byte(wechat))
	require.NoError(t, err)
	_, got, err := read([]byte(strings.Replace(wechat, "cup", "茶杯"[:5], 1)))
	require.NoError(t, err)
	require.Equal(t, want, got)
}

// Stripe's reports have no totals that would reveal missing rows.
func TestSheetThatEndsEarlyIsRejected(t *testing.T) {
	t.Parallel()
	book := excelize.NewFile()
	for cell, row := range map[string]string{
		"A1": stripeColumns,
		"A2": "txn_1,2026-12-18 09:20:11,usd,10.00,0.59,9.41,charge",
		"A3": "txn_2,2026-12-18 09:30:11,usd,20.00,0.88,19.12,charge",
	} {
		require.NoError(t, book.SetSheetRow("Sheet1", cell, new(strings.Split(row, ","))))
	}
	whole, err := book.WriteToBuffer()
	require.NoError(t, err)
	_, entries, err := read(whole.Bytes())
	require.NoError(t, err)
	require.Len(t, entries, 2)

	archive, err := zip.NewReader(bytes.NewReader(whole.Bytes()), int64(whole.Len()))
	require.NoError(t, err)
	var damaged bytes.Buffer
	out := zip.NewWriter(&damaged)
	for _, member := range archive.File {
		content, err := fs.ReadFile(archive, member.Name)
		require.NoError(t, err)
		content, _, _ = bytes.Cut(content, []byte(`<row r="3"`))
		copied, err := out.Create(member.Name)
		require.NoError(t, err)
		_, err = copied.Write(content)
		require.NoError(t, err)
	}
	require.NoError(t, out.Close())
	_, _, err = read(damaged.Bytes())
	require.ErrorContains(t, err, "workbook is damaged")
}
