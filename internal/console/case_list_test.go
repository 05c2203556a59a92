package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCasesAreClosedFromTheirListAloneOrTogether(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	h.paidOrder(ann, "order-1")
	_, err := h.conn.Exec(t.Context(), `
		SELECT payments.open_case('shop', CASE WHEN i <= 14 THEN 'unexpected_fee' ELSE 'unknown_payment' END, 'order-1', NULL, i::text, '{}')
		  FROM generate_series(1, 15) AS i`)
	require.NoError(t, err)
	require.Regexp(t, `Waiting for you 15 Fee higher than agreed 14 Paid, but not recorded here 1 .* See all cases \(12 more\)`, ann.get("/console").text())

	const path = "/console/cases?kind=unexpected_fee"
	page := ann.get(path)
	require.NotContains(t, page.body, `id="case-15"`)
	page = ann.submit(page, "/console/case", url.Values{"reason": {"asked"}})
	require.Equal(t, path, page.path, "the list stays")
	require.Contains(t, page.text(), "The case is closed.")

	closeTogether := func(reason string, ids ...string) answered {
		_, form, _ := strings.Cut(ann.get(path).body, `id="close-cases"`)
		return ann.submit(answered{body: form}, "/console/case", url.Values{"case": ids, "reason": {reason}})
	}
	page = closeTogether("new rate", "2", "3", "4")
	require.Regexp(t, `The selected cases are closed\. .* All 11 Fee higher than agreed 10`, page.text())
	page = closeTogether("again", "4", "5")
	require.Contains(t, page.text(), "Some selected cases were left as they are")
	for _, wrong := range []url.Values{{"case": {}, "reason": {"x"}}, {"case": {"6", "x"}, "reason": {"x"}}, {"case": {"6", "7"}, "reason": {" "}}} {
		require.GreaterOrEqual(t, ann.submit(page, "/console/case", wrong).status, http.StatusBadRequest, wrong)
	}
	require.Equal(t, "asked,new rate,new rate,new rate,again", h.one(`SELECT string_agg(reason, ',' ORDER BY case_id) FROM payments.cases WHERE resolved_by = 'ann'`))
	require.Equal(t, "/console", ann.submit(page, "/console/case", url.Values{"reason": {"x"}, "back": {"/v1/orders"}}).path, "only the console is returned to")
	require.Equal(t, http.StatusUnprocessableEntity, ann.get("/console/cases?kind=unheard").status)
}

func TestTheDoctorSpeaksChinese(t *testing.T) {
	t.Parallel()
	page := setup(t).ann().get("/console/upkeep?lang=zh").text()
	require.Contains(t, page, "fsync_off fsync 已关闭 原因 断电")
	require.NotContains(t, page, "A power cut")
}
