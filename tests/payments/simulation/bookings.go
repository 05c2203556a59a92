//go:build simulation

package simulation

import (
	"maps"
	"slices"
)

// bookingsTheme is returnsTheme with money that payonce did not ask for, and with refunds after a write-off.
const bookingsTheme theme = "bookings"

// The actions that withBookings enables.
const (
	payOtherwise       = "pay another amount or currency"
	debitOtherwise     = "debit another amount or currency"
	payOtherProgram    = "pay another program"
	decideHeldPayment  = "decide about a held payment"
	refundWrittenOff   = "refund after a write-off"
	undoWrongStatement = "undo a wrong statement"
	refuseShipped      = "refuse after a write-off"
)

var bookingKinds = []string{
	payOtherwise, debitOtherwise, payOtherProgram, decideHeldPayment, refundWrittenOff, undoWrongStatement,
	refuseShipped,
}

func newBookingsHistory(seed uint64) history {
	h := newFulfilmentHistory(seed)
	h.theme = bookingsTheme
	return h
}

// withBookings changes a setup for bookingsTheme. It concentrates on one of three things: payments of another amount
// or currency, payments that another program asked for, or write-offs.
func (s setup) withBookings(seed uint64) setup {
	s = s.withReturns(seed)
	r := newRandom(seed, "bookings setup")
	maps.Copy(s.weights, map[string]int{
		decideHeldPayment: pick(r, 0, 4), refundWrittenOff: 16, undoWrongStatement: pick(r, 0, 0, 2), payLess: 0,
		transferShort: 0, clearMetadata: pick(r, 0, 0, 1), toggleRejections: 1, "wait": 2,
	})
	switch pick(r, payOtherwise, payOtherwise, payOtherProgram, refundWrittenOff) {
	case payOtherwise:
		s.providers = pickSome(r, pick(r, 1, 1, 2), alipay, wechat, stripe, stripe, twoctwop)
		s.offerMethods(r, allMethods)
		for _, provider := range s.providers {
			pages := slices.DeleteFunc(listMethods(provider, methods), func(m method) bool { return m.direct })
			s.methods = append(s.methods, pick(r, pages...), pick(r, pages...))
		}
		maps.Copy(s.weights, map[string]int{
			"charge": 6, "pay": 8, "cancel": pick(r, 0, 2), payOtherwise: 24, debitOtherwise: 2,
			"dispute": pick(r, 0, 6), refundInPortal: pick(r, 0, 3), workOnCase: pick(r, 2, 12),
		})
	case payOtherProgram:
		s.plans = append(slices.Clip(s.plans), orderPlan{isUnknown: true})
		maps.Copy(s.weights, map[string]int{payOtherProgram: 8, "dispute": pick(r, 0, 6), refundInPortal: 4})
	default:
		s.goods, s.rejectsRefunds = 1, true
		maps.Copy(s.weights, map[string]int{
			staffClose: 24, workOnCase: 4, toggleRejections: 4, staffRefuse: 1, refundInPortal: 0, transferAnyway: 0,
			refuseShipped: pick(r, 0, 3), reopenCase: pick(r, 0, 6),
		})
	}
	return s
}

func (w *world) addBookingActions(a actions) {
	if _, isEnabled := w.weights[refundWrittenOff]; isEnabled {
		w.addMismatchActions(a)
		w.addOtherProgramActions(a)
		w.addHeldPaymentActions(a)
		w.addWriteOffActions(a)
		w.addStatementActions(a)
	}
}
