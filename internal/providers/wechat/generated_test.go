package wechat

import (
	"maps"
	"slices"
	"testing"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/generated"
)

func TestGeneratedCodes(t *testing.T) {
	t.Parallel()
	var rows [][]string
	for _, code := range slices.Sorted(maps.Keys(codes)) {
		refund := codes[code].refund.String()
		if codes[code].again {
			refund = "again"
		}
		rows = append(rows, []string{"`" + code + "`", codes[code].charge.String(), refund})
	}
	generated.Passage(t, "docs/psp/wechat-reference.md",
		generated.GroupedTable([]string{"code", "charge", "refund"}, rows),
		tabulateStates("`trade_state` of an order", tradeStates), tabulateStates("`status` of a refund", refundStates))
}

func tabulateStates(title string, states map[string]psp.Verdict) string {
	var rows [][]string
	for _, state := range slices.Sorted(maps.Keys(states)) {
		rows = append(rows, []string{"`" + state + "`", states[state].String()})
	}
	return generated.GroupedTable([]string{title, "outcome"}, rows)
}
