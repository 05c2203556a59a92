//go:build slow && manual && linux

package console_test

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/servertest"
)

// writeFullWorkbook builds an Excel workbook that comes close to three upload limits: the file size, the size of the
// shared strings and the number of lines.
func writeFullWorkbook(t *testing.T) string {
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	add := func(name string, method uint16, text string) {
		member, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: method})
		require.NoError(t, err)
		_, err = io.WriteString(member, text)
		require.NoError(t, err)
	}
	var texts, rows strings.Builder
	cells := func(values string) string {
		return "<c><v>" + strings.ReplaceAll(values, ",", "</v></c><c><v>") + "</v></c></row>"
	}
	rows.WriteString("<row>" + cells("balance_transaction_id,created_utc,currency,gross,fee,reporting_category"))
	for i := range 299_000 {
		fmt.Fprintf(&texts, "<si><t>txn_%035d</t></si>", i)
		fmt.Fprintf(&rows, `<row><c t="s"><v>%d</v></c>%s`, i, cells("2025-11-18,usd,-1,0,fee"))
	}
	add("[Content_Types].xml", zip.Deflate, `<Types><Override PartName="/t" ContentType="x.sharedStrings+xml"/><Override PartName="/s" ContentType="x.worksheet+xml"/></Types>`)
	add("t", zip.Deflate, texts.String())
	add("s", zip.Deflate, rows.String())
	add("picture", zip.Store, strings.Repeat("x", 32<<20-file.Len()-32<<10))
	require.NoError(t, archive.Close())
	return file.String()
}

func TestUploadsFitTheMemoryLimit(t *testing.T) {
	t.Setenv("GOGC", "")
	program := servertest.Build(t)
	r := serve(t, program)
	ann := (&harness{t: t, server: &httptest.Server{URL: r.URL()}}).visitor()
	page := ann.submit(ann.get("/console/statements"), "/console/login", url.Values{"name": {"ann"}, "password": {password}})
	token := regexp.MustCompile(`name="form_token" value="(\w+)"`).FindStringSubmatch(page.body)[1]
	var report strings.Builder
	report.WriteString("balance_transaction_id,created_utc,currency,gross,fee,reporting_category,description\n")
	for i := range 500 {
		fmt.Fprintf(&report, "txn_%d,2025-11-18,usd,-1,0,fee,%s\n", i, strings.Repeat("x", 65_000))
	}
	for i, file := range []string{report.String(), writeFullWorkbook(t), report.String()} {
		page = ann.upload(token, file)
		require.Equal(t, http.StatusOK, page.status, page.text())
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.PID()))
		require.NoError(t, err)
		peak, err := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))
		require.NoError(t, err)
		t.Logf("peak after upload %d: %d MiB", i+1, peak>>10)
		require.Less(t, peak>>10, 256, "the limit in deploy/kubernetes/server.yaml")
	}
}
