//go:build simulation

package simulation

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// move is one step of a path, such as a charge or a one-minute wait. It involves no random choice.
type move struct {
	kind string
	// method is set for a charge.
	method method
}

func (m move) String() string {
	return strings.TrimSpace(m.kind + " " + m.method.provider + " " + m.method.name)
}

// The kinds of move, beside opCharge and opRefund.
const (
	payFirst    = "pay the first page"
	payLast     = "pay"
	hesitate    = "hesitate"
	startDebit  = "start bank debit"
	failDebit   = "fail bank debit"
	failRefund  = "fail refund"
	cancelOrder = "cancel"
	waitMinute  = "wait a minute"
	waitDay     = "wait a day"
	loseAll     = "lose all commits"
	loseLast    = "lose the last step"
	repeatLast  = "repeat the request"
	failOver    = "fail over harmlessly"
)

// path is a short, fixed sequence of moves, into which systematic.go injects faults. It has a single order, which buys
// the last item in stock.
type path struct {
	moves         []move
	losesWebhooks bool
}

func (p path) String() string {
	var names []string
	for _, m := range p.moves {
		names = append(names, m.String())
	}
	if p.losesWebhooks {
		names = append(names, "without webhooks")
	}
	return strings.Join(names, ", ")
}

func (p path) then(m move) path { return path{append(slices.Clip(p.moves), m), p.losesWebhooks} }

func (p path) count(kinds ...string) (n int) {
	for _, m := range p.moves {
		if slices.Contains(kinds, m.kind) {
			n++
		}
	}
	return n
}

func (p path) endsWith(kinds ...string) bool {
	return len(p.moves) > 0 && slices.Contains(kinds, p.moves[len(p.moves)-1].kind)
}

// awaitsPassword reports whether the path has exactly one charge, and that charge is by a payment code that the buyer
// can still confirm with their password.
func (p path) awaitsPassword() bool {
	return p.moves[0].method.name == passwordCode && p.count(opCharge) == 1 && p.count(payLast, waitDay) == 0
}

func (p path) setup() setup {
	s := setup{start: time.Date(2040, time.March, 1, 9, 0, 0, 0, time.UTC), plans: []orderPlan{{items: true}}, stock: 1, autoRefund: true}
	s.walletRules.PaceRefunds, s.losses, s.listLag = true, p.count(loseAll, loseLast), longestListLag
	if s.loseWebhooks = p.losesWebhooks; s.loseWebhooks {
		s.holdRate = 1
	}
	for _, m := range p.moves {
		if m.kind == opCharge {
			s.providers = append(s.providers, m.method.provider)
		}
	}
	return s
}

// maxMoves bounds a path.
const maxMoves = 5

// listMoves returns the moves that may follow p. The world must be in the state that p leads to.
func (w *world) listMoves(p path, allowed *regexp.Regexp) (moves []move) {
	addIf := func(possible bool, kinds ...string) {
		for _, kind := range kinds {
			if possible && (p.count(kind) == 0 || kind == opRefund && p.endsWith(opRefund) && p.count(kind) == 1) {
				moves = append(moves, move{kind: kind})
			}
		}
	}
	charges, lost := p.count(opCharge), p.count(loseAll, loseLast) > 0
	switch {
	case len(p.moves) == maxMoves || lost && !p.endsWith(loseAll, loseLast) || charges == 2 && !p.endsWith(opCharge, payFirst):
		return nil
	case p.endsWith(failOver):
		return []move{{kind: opRefund}}
	case p.count(failOver) > 0:
		return nil
	case lost:
		return []move{{kind: waitMinute}, {kind: repeatLast}}
	case charges == 0 || charges == 1 && p.endsWith(opCharge, startDebit):
		moves = listCharges(allowed)
	}
	possible, o := w.listActions(), w.orders[0]
	addIf(len(possible[payLast]) > 0, payLast)
	addIf(len(possible[payLast]) > 1, payFirst)
	addIf(!p.endsWith(waitMinute, waitDay), waitMinute, waitDay)
	if charges == 1 {
		addIf(len(possible[hesitate]) > 0 && len(p.moves) == 1, hesitate)
		addIf(len(possible[startDebit]) > 0 && len(p.moves) == 1, startDebit)
		addIf(len(possible["end bank debit"]) > 0, failDebit)
		addIf(len(possible[cancelOrder]) > 0 && p.endsWith(opCharge, startDebit), cancelOrder)
		addIf(o.view.payment != nil && p.count(waitDay) == 0, opRefund)
		addIf(len(possible["end refund"]) > 0 && o.view.payment != nil, failRefund)
		addIf(!p.losesWebhooks && p.endsWith(opCharge, payLast, opRefund) && len(p.moves) < maxMoves-1, loseAll)
		addIf(!p.losesWebhooks && p.endsWith(opRefund) && len(p.moves) < maxMoves-1, loseLast)
		addIf(!p.losesWebhooks && p.endsWith(opCharge, payLast) && o.view.payment != nil, failOver)
	}
	return moves
}

func listCharges(allowed *regexp.Regexp) (moves []move) {
	for _, m := range allMethods {
		if allowed.MatchString(m.provider + " " + m.name) {
			moves = append(moves, move{opCharge, m})
		}
	}
	return moves
}

// makeMove makes the move with index n.
func (w *world) makeMove(p path, n int) {
	m, o := p.moves[n], w.orders[0]
	switch m.kind {
	case opCharge:
		w.chargeBy(o, m.method)
	case opRefund:
		amount := int64(300 + w.step)
		w.begin(&intent{
			name: w.newName(opRefund), op: opRefund, order: o, amount: amount, hasOwnID: true,
			body: map[string]any{"order_id": o.id, "amount": amount, "refund_id": o.shop.newRefundID(false)},
		})
	case payFirst:
		w.listActions()[payLast][0].do(nil)
	case failDebit:
		w.act("bank", w.trades[0], "debit_fails")
	case failRefund:
		w.endRefund(o.view.payment, false)
	case waitMinute:
		w.wait(65 * time.Second)
	case waitDay:
		w.wait(25 * time.Hour)
	case loseAll, loseLast:
		w.perform("lose commits")
	case failOver:
		w.failOver(false)
		w.endRecovery()
	case repeatLast:
		w.send(w.intents[len(w.intents)-1])
	default:
		w.perform(m.kind)
	}
}

// perform lists the actions of the given kind that are possible now, and runs the last one, if any.
func (w *world) perform(kind string) {
	if possible := w.listActions()[kind]; len(possible) > 0 {
		possible[len(possible)-1].do(newRandom(kind))
	}
}

// needsBackup reports whether a backup must be taken before move n. loseAll undoes all earlier moves, so it needs a
// backup before move 0. loseLast undoes one move, so move n needs a backup if move n+1 is loseLast.
func (p path) needsBackup(n int) bool {
	return n == 0 && p.count(loseAll) > 0 || n+1 < len(p.moves) && p.moves[n+1].kind == loseLast
}
