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
	generated.Page(t, "alipay-codes", "Alipay result codes",
		"The [Alipay reference](../psp/alipay-reference.md#result-codes) explains the outcomes and lists the sources.",
		generated.Table([]string{"code", "charge", "refund"}, rows))
}
