//go:build matrix && unix

package matrix_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/ledgerpsp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// A page is an app whose code is the checkout that a package's manual prints. It is named LANGUAGE-page. With the
// suffix noRecovers, it follows the manual's advice for a provider that does not de-duplicate.
const pageSuffix, noRecovers = "-page", "-no-recovers"

const price, stock = 1990, 5

var (
	languages = []string{"go", "python", "node", "java"}
	pages     = listPages()
	// sources has each page's file name, the language of its code block, and how it spells the option `recovers`.
	sources = map[string]struct{ file, fence, recovers string }{
		"go":     {"checkout.go", "go", ", guard.Recovers()"},
		"python": {"checkout.py", "python", ", recovers=True"},
		"node":   {"checkout.mjs", "js", ", recovers: true"},
		"java":   {"Checkout.java", "java", ", recovers = true"},
	}
	// pageStatuses has the status of each result, which must not depend on who finishes the payment.
	pageStatuses = map[string]int{"ordered": 201, "unpaid": 402, "unavailable": 409, "refunded": 409, "pending": 503}
)

func listPages() (all []string) {
	for _, suffix := range []string{pageSuffix, pageSuffix + noRecovers} {
		for _, language := range languages {
			all = append(all, language+suffix)
		}
	}
	return all
}

func isPage(app string) bool { return strings.Contains(app, pageSuffix) }

func findLanguage(page string) string { return page[:strings.Index(page, pageSuffix)] }

// readBlock joins a page's code blocks in one language.
func readBlock(t *testing.T, language, fence string) string {
	page := readFile(t, "../../../clients/"+language+"/docs/reconciling.md")
	blocks := regexp.MustCompile("(?s)```"+fence+"\n(.*?)```").FindAllStringSubmatch(page, -1)
	require.NotEmpty(t, blocks, "the %s blocks on the page for %s", fence, language)
	var steps []string
	for _, block := range blocks {
		steps = append(steps, block[1])
	}
	return strings.Join(steps, "\n")
}

func TestMatrixPagesPrintTheSameSQL(t *testing.T) {
	for _, language := range languages {
		require.Equal(t, readBlock(t, languages[0], "sql"), readBlock(t, language, "sql"), language)
	}
}

func buildPage(t *testing.T, dir, app string, r release) string {
	language := findLanguage(app)
	source := sources[language]
	code := readBlock(t, language, source.fence)
	require.Equal(t, 1, strings.Count(code, source.recovers))
	if strings.HasSuffix(app, noRecovers) {
		code = strings.Replace(code, source.recovers, "", 1)
	}
	require.NoError(t, os.WriteFile(dir+"/"+source.file, []byte(code), 0o600))
	_, err := process.Run(t.Context(), findRoot(t),
		"tests/packages/matrix/pages/"+language+"/build.sh", r.findPackages(t), dir)
	require.NoError(t, err)
	return dir + "/run"
}

// placeOrder gives the buyer a product of its own, and orders it.
func (r *round) placeOrder(b *buyer, to *instance) {
	r.exec("INSERT INTO products VALUES ($1, $2, $3)", b.order, price, stock)
	b.header.Set("X-User", "shop")
	b.header.Set("X-Customer", "cus_shop") // the provider clients in pages/ refuse any other
	retry := apiclient.Retry{While: apiclient.Response.WantsSameKey, Times: 60, Pause: lease / 4}
	got := apiclient.Client{URL: to.URL(), Header: b.header, HTTP: client, Retry: retry}.
		Post(r.t.Context(), "/orders", "order-"+strings.ToLower(b.key), fmt.Sprintf(`{"sku":%q}`, b.order))
	var placed struct{ Order string }
	assert.Equal(r.t, http.StatusCreated, got.Status, got)
	assert.NoError(r.t, json.Unmarshal([]byte(got.Body), &placed), got)
	b.path = "/orders/" + placed.Order + "/pay"
}

// summarizePage is like summarize, and also checks the whole response of a result.
func (b *buyer) summarizePage(got apiclient.Response) string {
	var body map[string]any
	_ = json.Unmarshal([]byte(got.Body), &body) // an error need not be JSON
	result, _ := body["result"].(string)
	switch {
	case result == "" && got.Status >= http.StatusBadRequest, got.Err != nil:
		return summarize(got)
	case len(body) != 2 || b.path != fmt.Sprint("/orders/", body["order"], "/pay") || got.Status != pageStatuses[result]:
		return "wrong_body"
	case result == "ordered":
		return done
	case result == "unavailable":
		return "sold_out"
	}
	return result
}

// passPageTime ages what only a page has: its queue of refunds, and their keys.
func (r *round) passPageTime(interval string, columns []string) {
	r.exec("UPDATE refunds SET " + pgtest.Backdate(interval, "due_at"))
	r.exec("UPDATE guard.idempotency_keys SET " + pgtest.Backdate(interval, columns...) +
		" WHERE scope = 'refunds' AND note IS NOT NULL")
}

// checkPageBalance compares the ledger with the page's tables. Refunds count only when the provider has made them.
func (r *round) checkPageBalance(b *buyer) {
	orders, charges := r.countOrders(b), r.listCharges(b)
	assert.Len(r.t, charges, orders+r.countRefunds(b), "the orders and refunds of %s", b.cell)
	assert.Zero(r.t, r.count("refunds AS r JOIN charges AS c ON c.id = r.charge JOIN orders AS o ON o.id = c.order_id"+
		" WHERE sku = $1 AND NOT is_refunded",
		b.order), "%s still has a queued refund", b.cell)
	for _, charge := range charges {
		assert.Equal(r.t, fmt.Sprint(price), charge.Amount, b.cell)
		if r.count("orders WHERE charge = $1", charge.ID) == 1 {
			assert.Equal(r.t, ledgerpsp.Paid, charge.Status, "the charge that pays the order of %s", b.cell)
			orders--
		}
	}
	assert.Zero(r.t, orders, "%s has an order without a charge", b.cell)
	if !b.isSoldOut {
		assert.Equal(r.t, 1, r.count("products WHERE sku = $1 AND stock = $2", b.order, stock-r.countOrders(b)), b.cell)
	}
}
