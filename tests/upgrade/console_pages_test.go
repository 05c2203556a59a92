//go:build slow

package upgrade

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// consoleAddresses are what people bookmark, and what support tools link. After the space is a text of the dump that
// the page shows. CASE and IMPORT stand for IDs.
var consoleAddresses = []string{
	" ", "/live ", "/upkeep ", "/in-doubt ", "/keys/apply ",
	"/orders running",
	"/orders?state=closed too-late",
	"/orders?state=owed refused-for-good",
	"/orders?state=refunded&format=csv repaid",
	"/payments?provider=wechat parted",
	"/payments?merchant=teahouse listed",
	"/refunds parted",
	"/cases dispute_open",
	"/cases?state=resolved held-kept",
	"/search?q=parted parted-1",
	"/order?id=parted&merchant=shop parted-1",
	"/order?id=parted&merchant=shop&lang=zh 退款",
	"/deliver?merchant=shop&order=held held",
	"/refuse?merchant=shop&order=held held",
	"/refund-extra?case=CASE paid-wechat",
	"/reverse-repayment?merchant=shop&order=by-hand&reference=t2 by-hand",
	"/keys?state=in_doubt noted",
	"/keys?q=job-done job-done",
	"/key?scope=app&key=noted noted",
	"/statements?month=2025-10 2025-10",
	"/statements?month=2025-10&format=csv 2025-10",
	"/statements/undo?import=IMPORT&month=2025-10 2025-10",
}

// consolePages lists the console's page addresses, with what each responds.
func (f facts) consolePages(t *testing.T, program string, db *pgtest.DB) {
	t.Helper()
	nowhere := "http://" + freeport.Closed()
	keys, err := simulatorKeys()
	require.NoError(t, err)
	simulator, err := demoenv.NewSimulator(t.Context(), keys, nowhere)
	require.NoError(t, err)
	t.Cleanup(simulator.Close)
	server := startServer(t, demoenv.ServerOptions{
		Binary: program, Dir: folder(t), Name: "pages",
		Args: []string{
			"serve", "--console-user-header", "X-User", "--console-trusted-proxies", "127.0.0.1",
			"--console-operators", "ann", "--console-database-url", db.URL,
		},
		Environment: append(simulator.Environment(nowhere), "PAYONCE_DATABASE_URL="+db.AppURL),
	})
	defer server.Kill()
	ids := queryStrings(t, db.Conn(t), `SELECT unnest(ARRAY[
		(SELECT min(case_id) FROM payments.cases WHERE kind = 'second_payment' AND order_id = 'paid-wechat'),
		(SELECT max(import_id) FROM payments.statement_imports)])::text`)
	withIDs := strings.NewReplacer("CASE", ids[0], "IMPORT", ids[1])
	cookies, err := cookiejar.New(nil)
	require.NoError(t, err)
	browser := http.Client{Jar: cookies}
	for _, line := range consoleAddresses {
		address, text, _ := strings.Cut(line, " ")
		url := server.URL() + "/console" + withIDs.Replace(address)
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		require.NoError(t, err)
		request.Header.Set("X-User", "ann")
		response, err := browser.Do(request)
		require.NoError(t, err)
		page, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		f.add("console page /console%s %d %s shows %q %t", address, response.StatusCode,
			response.Header.Get("Content-Type"), text, strings.Contains(string(page), text))
	}
}
