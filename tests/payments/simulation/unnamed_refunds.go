//go:build simulation

package simulation

import (
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/ledger"
)

// resolveUnnamedRefunds ends each refund that is stuck because 2C2P lists a portal refund of the same amount, without a
// reference. Only staff know whose that is. Any other stuck refund stays, and is a violation.
func (w *world) resolveUnnamedRefunds(in *installation) {
	for _, i := range w.intents {
		if i.op != opRefund || i.moved > 0 || i.order.shop.installation != in {
			continue
		}
		isStuck := func(c ledger.Case) bool { return c.IsOpen("refund_stuck") && c.Detail.Amount == i.amount }
		hasTwin := func(t *trade) bool {
			isTwin := func(e pspsim.Entry) bool { return e.Kind == "refund" && e.Amount == i.amount }
			return t.Provider == twoctwop && t.staffRefunded && slices.ContainsFunc(t.Entries, isTwin)
		}
		if !slices.ContainsFunc(i.order.payments(), hasTwin) || !slices.ContainsFunc(w.listCasesOf(i.order), isStuck) {
			continue
		}
		w.logf("support resolves %s as refused, because the listed refund is that of the portal", i.name)
		_, err := in.db.desk.Decide(w.t.Context(), operator.Decision{
			Scope: i.order.shop.name, Key: i.key, Action: "resolve", Actor: "support", Reason: "made in the portal",
			Verdict: operator.Refused,
		})
		require.NoError(w.t, err)
		w.deliverOutboxes()
	}
}
