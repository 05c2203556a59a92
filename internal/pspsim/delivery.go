package pspsim

import (
	"bytes"
	"net/http"
	"slices"
)

// undeliveredCode is a code or link that no response has carried to the shop yet, so no buyer can have it.
type undeliveredCode struct {
	trade *trade
	buyer Buyer
	// code is a part of every response that contains the code. Besides the first response, that may be a replay
	// or a status query.
	code []byte
}

// offerOnDelivery offers a trade to its buyer once a response that contains code reaches the shop. The caller holds mu.
func (s *Simulator) offerOnDelivery(t *trade, code string) {
	switch buyer := s.buyerOf(t); buyer {
	case BuyerEager, BuyerWaits, BuyerDriven:
		s.forgetCodes(t)
		s.offerTo(buyer, t)
	default:
		// The trade's earlier codes stay, because the response with one of them may be on its way.
		s.unseen = append(s.unseen, undeliveredCode{trade: t, buyer: buyer, code: []byte(code)})
	}
}

// forgetCodes drops the undelivered codes of a trade. The caller holds mu.
func (s *Simulator) forgetCodes(t *trade) {
	s.unseen = slices.DeleteFunc(s.unseen, func(u undeliveredCode) bool { return u.trade == t })
}

// isUnseen reports whether the trade has a code that has not reached the shop. The caller holds mu.
func (s *Simulator) isUnseen(t *trade) bool {
	return slices.ContainsFunc(s.unseen, func(u undeliveredCode) bool { return u.trade == t })
}

// isReplaced reports whether the buyer has another usable or paid code of this provider for the order. The caller holds mu.
func (s *Simulator) isReplaced(t *trade) bool {
	return slices.ContainsFunc(s.trades, func(other *trade) bool {
		return other.provider == t.provider && other.outTradeNo == t.outTradeNo && !s.isUnseen(other) && (other.payable() || other.status == paid)
	})
}

// writeResponse sends a response, or with cut drops the connection. The buyers get the codes in it only if the
// caller is still waiting.
func (s *Simulator) writeResponse(w http.ResponseWriter, r *http.Request, response answer, cut bool) {
	if cut {
		cutConnection(w)
		return
	}
	s.mu.Lock()
	if r.Context().Err() == nil {
		s.unseen = slices.DeleteFunc(s.unseen, func(u undeliveredCode) bool { return !u.trade.payable() })
		for _, u := range slices.Clone(s.unseen) {
			// A list that is read for another order shows a lost code too, but the shop does not pass it on.
			if bytes.Contains(response.body, u.code) && s.isUnseen(u.trade) && (!response.isList || !s.isReplaced(u.trade)) {
				s.forgetCodes(u.trade)
				s.offerTo(u.buyer, u.trade)
			}
		}
	}
	s.mu.Unlock()
	response.write(w)
}
