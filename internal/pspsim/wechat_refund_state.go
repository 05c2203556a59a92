package pspsim

import (
	"fmt"
	"slices"
)

// The states of a refund (page 4013071031).
const (
	wechatProcessing = "PROCESSING"
	wechatSuccess    = "SUCCESS"
	wechatClosed     = "CLOSED"
	wechatAbnormal   = "ABNORMAL"
)

// wechatUnpaidRefund is an accepted refund that has moved no money: it is PROCESSING or CLOSED. Once a refund has
// moved money, it is kept in trade.refunds instead.
type wechatUnpaidRefund struct {
	refund
	trade  *trade
	status string
}

func (s *Simulator) wechat() *wechatAPI { return s.providers[wechatName].(*wechatAPI) }

// HoldWeChatRefunds sets whether new refunds stay PROCESSING until EndWeChatRefund.
func (s *Simulator) HoldWeChatRefunds(hold bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wechat().holdRefunds = hold
}

// OpenWeChatRefunds lists the out_refund_no of each PROCESSING refund, oldest first.
func (s *Simulator) OpenWeChatRefunds() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var numbers []string
	for _, r := range s.wechat().unpaid {
		if r.status == wechatProcessing {
			numbers = append(numbers, r.number)
		}
	}
	return numbers
}

// EndWeChatRefund turns a PROCESSING refund to SUCCESS, CLOSED or ABNORMAL and sends
// its webhook. ABNORMAL debits the merchant, as SUCCESS does.
func (s *Simulator) EndWeChatRefund(outRefundNo, status string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.wechat()
	r := a.findUnpaid(outRefundNo)
	if r == nil || r.status != wechatProcessing {
		return fmt.Errorf("refund %q is not PROCESSING", outRefundNo)
	}
	switch status {
	case wechatClosed:
		r.status = status
	case wechatSuccess, wechatAbnormal:
		a.unpaid = slices.DeleteFunc(a.unpaid, func(other *wechatUnpaidRefund) bool { return other == r })
		r.undelivered = status == wechatAbnormal
		r.refund = a.giveBack(r.trade, r.refund)
	default:
		return fmt.Errorf("status is %q; it must be SUCCESS, CLOSED or ABNORMAL", status)
	}
	a.announce(r.trade, refundEvent(r.trade, r.refund))
	return nil
}

func (a *wechatAPI) findUnpaid(outRefundNo string) *wechatUnpaidRefund {
	for _, r := range a.unpaid {
		if r.number == outRefundNo {
			return r
		}
	}
	return nil
}

// processingAmount returns the part of a payment that its PROCESSING refunds have
// reserved.
func (a *wechatAPI) processingAmount(t *trade) (amount int64) {
	for _, r := range a.unpaid {
		if r.trade == t && r.status == wechatProcessing {
			amount += r.amount
		}
	}
	return amount
}

// acceptedRefunds lists a payment's refunds in every state.
func (a *wechatAPI) acceptedRefunds(t *trade) []refund {
	all := slices.Clone(t.refunds)
	for _, r := range a.unpaid {
		if r.trade == t {
			all = append(all, r.refund)
		}
	}
	return all
}

func (a *wechatAPI) refundStatus(r refund) string {
	if unpaid := a.findUnpaid(r.number); unpaid != nil {
		return unpaid.status
	}
	if r.undelivered {
		return wechatAbnormal
	}
	return wechatSuccess
}
