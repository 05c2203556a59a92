package pspsim

import (
	"bytes"
	"net/http"
	"slices"
)

// undeliveredCode is a QR code or link that has not yet reached the shop in any response, so no buyer can have it.
type undeliveredCode struct {
	trade *trade
	buyer Buyer
	// code is the QR code or link as text. writeResponse looks for it in every response body, because a replay or a
	// status query can deliver it too.
	code []byte
}

// offerOnDelivery lets the buyer act on a trade once the shop has received what the buyer needs in order to pay, such
// as a link or a client secret. The argument "code" is that text, and a response delivers it by containing it.
// BuyerEager, BuyerWaits and BuyerDriven do not wait for the delivery. The caller holds mu.
func (s *Simulator) offerOnDelivery(t *trade, code string) {
	switch buyer := s.buyerOf(t); buyer {
	case BuyerEager, BuyerWaits, BuyerDriven:
		s.forgetCodes(t)
		s.offerTo(buyer, t)
	default:
		// The trade's earlier undelivered codes are kept, because a response that contains one of them may still reach
		// the shop.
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

// isReplaced reports whether the buyer has no need for t, because the same order has a usable trade at the same
// provider. A trade is usable if it is payable or paid, and its QR code or link has reached the shop. The caller holds
// mu.
func (s *Simulator) isReplaced(t *trade) bool {
	return slices.ContainsFunc(s.trades, func(other *trade) bool {
		return other.provider == t.provider && other.outTradeNo == t.outTradeNo && !s.isUnseen(other) && (other.payable() || other.status == paid)
	})
}

// writeResponse sends a response, or drops the connection if the flag "cut" is set. If the client is still connected,
// the QR codes and links in the response count as delivered, and their buyers can pay.
func (s *Simulator) writeResponse(w http.ResponseWriter, r *http.Request, response answer, cut bool) {
	if cut {
		cutConnection(w)
		return
	}
	s.mu.Lock()
	if r.Context().Err() == nil {
		s.unseen = slices.DeleteFunc(s.unseen, func(u undeliveredCode) bool { return !u.trade.payable() })
		for _, u := range slices.Clone(s.unseen) {
			// Normally, the buyer gets a QR code or link as soon as any response to the shop contains it. That
			// includes a list of payments, where the shop can find a code that it missed. The exception is a listed
			// code whose order already has another usable code: the shop would not show the listed one to the buyer.
			if bytes.Contains(response.body, u.code) && s.isUnseen(u.trade) && (!response.isList || !s.isReplaced(u.trade)) {
				s.forgetCodes(u.trade)
				s.offerTo(u.buyer, u.trade)
			}
		}
	}
	s.mu.Unlock()
	response.write(w)
}
