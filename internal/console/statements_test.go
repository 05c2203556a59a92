package console_test

import (
	"bytes"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/statementtest"
)

// upload posts a statement with the given form token.
func (v *visitor) upload(token, content string) answered {
	v.t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	require.NoError(v.t, form.WriteField("form_token", token))
	file, err := form.CreateFormFile("file", "<i>report.csv")
	require.NoError(v.t, err)
	_, err = io.WriteString(file, content)
	require.NoError(v.t, errors.Join(err, form.Close()))
	return v.send(http.MethodPost, "/console/statements", http.Header{"Content-Type": {form.FormDataContentType()}}, body.String())
}

func TestStatementsPage(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	page := ann.get("/console/statements?month=2025-11")
	require.Contains(t, page.text(), "No statement of 2025-11 was read.")
	token := regexp.MustCompile(`name="form_token" value="(\w+)"`).FindStringSubmatch(page.body)[1]
	const file = `balance_transaction_id,created,currency,gross,fee,reporting_category,payment_intent_id,payment_metadata[order_id],payment_metadata[charge_id]
txn_1,2025-11-18 09:20:11,usd,100.00,3.20,charge,pi_1,<b>tea,ch_01a293889b81770299d25e292ed0add7
`
	require.Equal(t, http.StatusForbidden, ann.upload("stale", file).status)
	require.Equal(t, http.StatusForbidden, h.visitor().upload(token, file).status)
	require.Equal(t, http.StatusRequestEntityTooLarge, ann.upload(token, strings.Repeat("x", 32<<20+64<<10)).status)
	require.Contains(t, ann.upload(token, "name,price\n").text(), "Nothing was changed: unknown statement format")

	page = ann.upload(token, file)
	for _, want := range []string{
		"2025-11 is not reconciled.", "No complete statement: 2025-11-18..2025-11-30.", "Payments (1) 100.00 Less fees 3.20 Net change 96.80",
		"Paid, but not recorded here", "refund the payment in Stripe's dashboard.", "<i>report.csv",
	} {
		require.Contains(t, page.text(), want)
	}
	require.NotRegexp(t, "<b>tea|<i>report", page.body)
	require.Contains(t, ann.upload(token, file).text(), "This file was imported before.")
	require.Contains(t, ann.get("/console/cases").text(), "has a payment of US$100.00 that is not recorded here.")
	require.Contains(t, ann.get("/console/statements?month=2025-11&format=csv").body, "2025-11,stripe,UTC,USD,total net,,,,,,96.80")
	require.Contains(t, ann.get("/console/statements?month=2025-11&format=csv&log").body, "total,,,stripe,payment")
	require.Contains(t, ann.get("/console/statements?lang=zh&day=2025-11-18").text(), "2025-11-18 尚未对平。")
	require.Contains(t, ann.upload(token, strings.Replace(file, "100.00", "x", 1)).text(), `未做任何更改：第 2 行：gross："x" 不是有效的金额。`)
	page = ann.upload(token, file+strings.Repeat("\n", 300_000))
	require.Equal(t, http.StatusRequestEntityTooLarge, page.status)
	require.Contains(t, page.text(), "文件过大：超过 300000 行。更大的文件请使用 payonce statement import")
	page = ann.get("/console/statements/undo?month=2025-11&import=1")
	require.Equal(t, "撤销导入 1？", page.title())
	require.Contains(t, ann.submit(page, "/console/statements/undo", url.Values{}).text(), "尚未读取 2025-11 的账单。")
	require.Equal(t, http.StatusNotFound, ann.get("/console/statements?day=yesterday").status)
}

func TestCaseExportHasTheMissingAmount(t *testing.T) {
	t.Parallel()
	h := setup(t)
	s := statementtest.NewShop(t, h.db)
	s.Plant("wechat", "tea1", "missing")
	s.Commit()
	s.ImportDays(0, 2)
	require.Regexp(t, "missing_payment,.*,CNY,100.00", h.ann().get("/console/cases?format=csv").body)
}
