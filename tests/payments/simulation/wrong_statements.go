//go:build simulation

package simulation

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/statements"
)

// addStatementActions lets a bookkeeper import a statement that is wrong about a payment, and undo that.
func (w *world) addStatementActions(a actions) {
	for _, t := range w.trades {
		a.addIf(t.Paid > 0, undoWrongStatement, t.name, func(r *rand.Rand) {
			differences := []string{"refund_invented", "refund_invented", "amount"}
			if disputeActions[t.Provider] != nil {
				differences = append(differences, "disputed")
			}
			w.undoWrongStatement(t, pick(r, differences...))
		})
	}
}

// undoWrongStatement requires that the order's sums, its debts and deliverable are afterwards what they were before
// (invariant 14). The statement of a day appears two days later.
func (w *world) undoWrongStatement(t *trade, difference string) {
	s := t.order.shop
	w.disarmFaults()
	w.wait(3 * day)
	before := w.readSums(t.order)
	w.logf("a statement of %s is wrong: %s", t.name, difference)
	wrong := pspsim.Difference{Provider: t.Provider, OutTradeNo: t.TradeNo, Difference: difference}
	require.NoError(w.t, w.psp.Differ(wrong))
	year, month, date := t.paidAt.In(statementZones[t.Provider]).Date()
	paidOn := time.Date(year, month, date, 0, 0, 0, 0, time.UTC)
	if err := w.importStatement(s, t.Provider, paidOn); err != nil {
		w.violatef("server_error/statement", "%s: %v", t.Provider, err)
	}
	wrong.Difference = "none"
	require.NoError(w.t, w.psp.Differ(wrong))
	if w.readSums(t.order) != before {
		w.count("wrong statement changes the sums:", difference)
	}
	w.observeDeliveries()

	books := s.books()
	books.DB = s.installation.db.staffPool
	imports, err := books.ListImports(w.t.Context(), statements.OneDay(paidOn))
	require.NoError(w.t, err)
	for _, made := range imports {
		if made.Status == "active" {
			require.NoError(w.t, books.Undo(w.t.Context(), made.ID, "bookkeeper"))
		}
	}
	w.logf("the bookkeeper undoes the statement")
	w.recordTransitions(s.installation)
	if after := w.readSums(t.order); after != before {
		w.violatef("booking/not_undone", "%s had %s, and now has %s", t.order, before, after)
	}
}

// readSums returns what an order's page says about its money, as text.
func (w *world) readSums(o *order) string {
	page := w.readPage(o)
	return fmt.Sprintf("%+v", struct {
		Deliverable bool
		Payments    []operator.Account
	}{page.Deliverable, page.Payments})
}
