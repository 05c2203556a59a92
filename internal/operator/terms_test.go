package operator

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParts(t *testing.T) {
	t.Parallel()
	const trade = "2026122022001400010500000001"
	for text, want := range map[string][]string{
		"":                    {},
		" \u3000\t":           {},
		"支付成功":                {},
		"order":               {"order"},
		" order-1\u00a0\n":    {"order-1"},
		"\"order-1\"":         {"order-1"},
		"\u200border-1\ufeff": {"order-1"},
		"ｏｒｄｅｒ－１":             {"order-1"},
		"`4200002026":         {"4200002026"},
		"4200 0020 2612 2098": {"4200 0020 2612 2098", "4200002026122098", "4200", "0020", "2612", "2098"},
		"交易号：" + trade + "  ¥12.34  支付成功":                              {trade},
		"2026-12-20 12:03:10," + trade + ",\"order-1\",¥1,234.50,1,支付": {trade, "order-1"},
		"https://dashboard.example/payments/pi_3Mtw?tab=1#a":           {"https://dashboard.example/payments/pi_3Mtw?tab=1#a", "https://dashboard.example/payments/pi_3Mtw?tab=1#a", "pi_3Mtw"},
		"order:17":               {"order:17", "17"},
		"ORD-1001\nORD-1002":     {"ORD-1001 ORD-1002", "ORD-1001ORD-1002", "ORD-1001", "ORD-1002"},
		strings.Repeat("7", 300): {},
	} {
		got := searchTerms(text)
		for _, part := range want {
			require.Contains(t, got, part, "of %q", text)
		}
		if len(want) < 2 {
			require.Equal(t, want, got, "of %q", text)
		}
	}
	require.Equal(t, []string{trade, "order-1"}, searchTerms("已付款："+trade+"（"+"order-1"+"） 2026-12-20 12:03:10 ¥12.34 x2"))
}

// An ID that is embedded in other text is one of the search terms.
func TestPartsFindWhatWasPasted(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(26, 1))
	of := func(alphabet string, n int) string {
		var text strings.Builder
		letters := []rune(alphabet)
		for range n {
			text.WriteRune(letters[random.IntN(len(letters))])
		}
		return text.String()
	}
	around := []string{" ", "\u3000", "\u00a0", "，", "：", "\t", "\"", "（", "|", "支付", "\r\n", "=", "'", "", "…", "\u200b ", ","}
	for range 5000 {
		number := "o" + of("0123456789abcXYZ_-", 6+random.IntN(50)) + "7"
		text := of("支付成功交易 \t", random.IntN(20)) + around[random.IntN(len(around))] + number + around[random.IntN(len(around))] + of("订单号¥ ", random.IntN(20))
		got := searchTerms(text)
		require.Contains(t, got, number, "of %q", text)

		for _, part := range searchTerms(of(text+"0123456789 .:/\x00\xff", random.IntN(200))) {
			require.NotEmpty(t, part)
			require.LessOrEqual(t, len(part), maxIDLength)
			require.NotContains(t, part, "\x00")
		}
	}
}
