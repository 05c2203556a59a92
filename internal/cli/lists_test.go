package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestFindAndLists(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	inDoubt(t, db.Conn(t))
	run := func(line string) (string, int) {
		t.Helper()
		return command(t, "", append(strings.Split(line, " "), "--database-url", db.URL)...)
	}
	for line, says := range map[string]string{
		"orders find 订单号： ORDER-1": `(?m)^order \(matches ORDER-1\) +order-1 +order-1 +processing +¥10.50 `,
		"orders list --provider alipay": `(?m)^\S+ \S+ +order-1 +processing +¥10.50 +¥0.00 +alipay ` +
			`+shop +- +- +no: unpaid$`,
		"payments list --state in_doubt":         `(?m)^\S+ \S+ +order-1 +ch_1 +in_doubt +¥10.50 +alipay `,
		"orders list --csv --zone Asia/Shanghai": "\ufefftime \\(Asia/Shanghai\\),.*\r\n\\S+ \\S+,shop,order-1,processing,alipay,CNY,10.50,0.00,,,,no: unpaid\r\n$",
		"refunds list":                           "^no such refunds\n$",
		"orders list --day 2020-02-29":           "^no such orders\n$",
	} {
		text, code := run(line)
		require.Zero(t, code, text)
		require.Regexp(t, says, text, line)
	}
	text, code := run("payments list --json")
	require.Zero(t, code, text)
	var payment operator.PaymentLine
	require.NoError(t, json.Unmarshal([]byte(text), &payment))
	require.Equal(t, "ch_1", payment.ID)

	for line, says := range map[string]string{
		"orders list --provider Stripe": "--provider is Stripe; it may be ",
		"orders list --state lost":      "--state is lost; it may be pending,", "orders list --day yesterday": "write it as 2026-12-20",
		"orders list --zone Mars": "--zone is Mars", "payments list --limit 0": "--limit must be", "orders list --csv --json": "only one of",
		"refunds list --from 2026-12-02 --to 2026-12-01": "is before",
	} {
		text, code := run(line)
		require.Equal(t, exitFailed, code, line)
		require.Contains(t, text, says, line)
	}
	text, code = run("orders find 4711")
	require.Equal(t, exitRefused, code)
	require.Contains(t, text, "nothing matches 4711")
}
