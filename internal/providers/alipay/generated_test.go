package alipay

import (
	"maps"
	"slices"
	"testing"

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
	generated.Passage(t, "docs/psp/alipay-reference.md",
		generated.GroupedTable([]string{"code", "charge", "refund"}, rows))
}
