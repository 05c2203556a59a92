package main

import (
	"encoding/csv"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func writeOrders(t *testing.T, content string) string {
	t.Helper()
	path := t.TempDir() + "/orders.txt"
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestRecoverOpensAndEndsAWindow(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	require.NoError(t, apikeys.Store(t.Context(), db.Pool(t), "sk_test_shop", "shop", ""))
	orders := writeOrders(t, "a\nb\na\n")
	for _, step := range []struct {
		args string
		code int
		want string
	}{
		{"--since yesterday", exitFailed, "within the past year"},
		{"--since -1h", exitFailed, "within the past year"},
		{"--automatic maybe", exitFailed, "on or off"},
		{"--end --dry-run", exitFailed, "none of the others"},
		{"--dry-run", exitFailed, "needs --since or --orders"},
		{"--orders " + orders, exitFailed, "add --since"},
		{"--since 1h --merchant typo --orders " + orders, exitFailed, "needs --merchant"},
		{"", 0, "No recovery window is open"},
		{"--since 1h --orders " + orders, 0, "0 checked, 2 waiting. No server"},
		{"--wait 1ms", exitFound, "still waiting"},
		{"--wait 1ms", exitFound, "shop/b"},
		{"--end", exitRefused, "not confirmed"},
		{"--json", 0, `"ended_at": null`},
		{"--end --yes", 0, "API key revocations"},
		{"--automatic off", 0, "The last one ended"},
		{"", 0, "Automatic recovery is off"},
	} {
		text, code := command(t, "no\n", append([]string{"recover", "--database-url", db.URL}, strings.Fields(step.args)...)...)
		require.Equal(t, step.code, code, text)
		require.Contains(t, text, step.want, step.args)
	}
}

func TestOrdersFileAsPeopleExportIt(t *testing.T) {
	t.Parallel()
	const a, b = "2026122500000017", "b-2"
	for _, form := range []string{
		"A\nB", "\ufeffB\r\n\r\n A \r\n", "A\rB\r", "=\"A\"\n'B\n", "`A\n\"B\"\n", "单号\nA\nB\n",
		"id,order_id\n1,A\n2,B\n", "sep=;\nAmount;Order ID\n1,00;\"=\"\"A\"\"\"\n2,00;B\n", "note\torderId\n\tA\nx, y\tB\n",
		"note,order_id\n\"two\nlines\",A\n,B\nno order,\n",
		" amount | order_id\n--------+---------\n     10 | A\n     20 | B\n(2 rows)\n",
		"+----+\n| order_id | n |\n+----+\n| A | 1 |\n| B | 2 |\n+----+\n",
		"交易时间,微信订单号,商户订单号,金额\n`2026-12-25,`42,`A,`1\n`2026-12-25,`43,`B,`1\n总单数,总金额,退款\n",
		"#\xd5\xcb\xba\xc5\n\xbd\xbb\xd2\xd7\xba\xc5,\xc9\xcc\xbb\xa7\xb6\xa9\xb5\xa5\xba\xc5\n1\t,A\t\n2\t,B\t\n#end\n", // GBK
		`[A, "B"]`, `[{"id": 1, "order_id": "A"}, {"order_id": "B"}]`,
	} {
		content := regexp.MustCompile(`\b[AB]\b`).ReplaceAllStringFunc(form, func(name string) string { return map[string]string{"A": a, "B": b}[name] })
		ids, warnings, err := readOrderIDs(writeOrders(t, content))
		require.NoError(t, err, "%q", form)
		require.Equal(t, []string{a, b}, ids, "%q", form)
		require.Empty(t, warnings, "%q", form)
	}
	for content, want := range map[string]string{
		"": "no order ID", "order_id\n": "no order ID", "PK\x03\x04\x14\x00": "not a text file", "a\n" + strings.Repeat("a", 65): "line 2",
		"n,order_id\n2,订单\n": "no order ID", "n,order_id\n\"1,a\n2,b\n": "not closed", `[{"id": 1}]`: "item 1",
		"2.02612E+15": "rounded", "order_id;n\n2,02612E+15;1": "rounded", "202612250000001000\n202612250000002000": "rounded",
	} {
		_, _, err := readOrderIDs(writeOrders(t, content))
		require.ErrorContains(t, err, want, "%q", content)
	}
	for content, want := range map[string][]string{
		"订单号,金额\nL1,10\n合计,10\n": {"L1"},
		"7,a-1\n8;b-2;10,00\n":   {"a-1", "b-2", "7,a-1"}, "2026122500000010": {"2026122500000010"}, "\xff\xfea\x00\t\x00b\x00": {"a", "b"},
	} {
		ids, warnings, err := readOrderIDs(writeOrders(t, content))
		require.NoError(t, err)
		require.Subset(t, ids, want)
		require.Len(t, warnings, 1, "%q", content)
	}
}

func TestOrdersFileKeepsEveryIDOfARandomTable(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(50, 0))
	text := func(alphabet string) string {
		letters := []rune(alphabet)
		picked := make([]rune, random.IntN(12))
		for i := range picked {
			picked[i] = letters[random.IntN(len(letters))]
		}
		return "x" + string(picked) + "x"
	}
	for range 200 {
		var table strings.Builder
		var want []string
		writer, width := csv.NewWriter(&table), 2+random.IntN(4)
		writer.Comma, writer.UseCRLF = rune(separators[random.IntN(len(separators))]), random.IntN(2) == 0
		column, row := random.IntN(width), slices.Repeat([]string{"other"}, width)
		row[column] = "Order ID"
		for n := range 6 {
			require.NoError(t, writer.Write(row))
			if n > 0 {
				want = append(want, row[column])
			}
			for i := range row {
				row[i] = text("a1 ,;|\t\"\n茶")
			}
			row[column] = text(`a1-_ ,;|"'`)
		}
		writer.Flush()
		ids, _, err := readOrderIDs(writeOrders(t, table.String()))
		require.NoError(t, err, table.String())
		slices.Sort(want)
		require.Equal(t, slices.Compact(want), ids, table.String())
	}
}

func TestRecoverNamesWhatIsOutstandingAndWarnsOfStrangeIDs(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	require.NoError(t, apikeys.Store(t.Context(), db.Pool(t), "sk_test_shop", "shop", ""))
	_, err := db.Conn(t).Exec(t.Context(), `
		SELECT payments.create_order('shop', 'k', 'p', sha256('a'), 'order-1001', 100, 'CNY', '{}', 201, NULL, NULL);
		SELECT payments.claim_list(detected_at, 'stripe', 'shop', true, 'server', '1 minute'),
		       payments.report_list(detected_at, 'stripe', 'shop', 'server', 'failed', '0', 'the key has expired'),
		       payments.record_lookup('shop', 'order-1001', detected_at, '{wechat}', 'SIGN_ERROR')
		  FROM payments.open_recovery(now())`)
	require.NoError(t, err)
	for ids, warned := range map[string]bool{"order-998\n": false, "4200001234202612250000001234\n": true} {
		text, code := command(t, "", "recover", "--database-url", db.URL, "--orders", writeOrders(t, ids))
		require.Zero(t, code, text)
		require.Regexp(t, `shop +stripe +event list +the key has expired\nshop +wechat +orders: 1 +SIGN_ERROR`, text)
		require.Equal(t, warned, strings.Contains(text, "looks like"), text)
	}
}
