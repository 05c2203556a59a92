package alipay

import (
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// inFlightWindow is payonce's own assumption: Alipay documents no limit.
	inFlightWindow = 10 * time.Minute
	// queryLag is an assumption too. Alipay states 10 seconds for refunds, and none for payments.
	queryLag = 25 * time.Second
	// passwordTime is how long a payment by payment code is polled before it is cancelled
	// (opendocs.alipay.com/open/00f7nv).
	passwordTime = time.Minute
	// paymentCodeTimeout makes Alipay close such a trade if the cancel never arrives.
	paymentCodeTimeout = "5m"
)

// Policy implements psp.Provider.
func (p *Provider) Policy() psp.Policy {
	return psp.Policy{
		ChargeWindow: inFlightWindow, RefundWindow: inFlightWindow, ResendCharge: true, ResendRefund: true,
		LostRefundWait: inFlightWindow, CancelRefunds: true, ReportsCancelRefunds: true,
		CancelAfter: passwordTime, QueryLag: queryLag, RefundGap: 3 * time.Second, Currencies: []string{"CNY"},
	}
}

// DebitsDirectly implements psp.Provider.
func (p *Provider) DebitsDirectly(request psp.ChargeRequest) bool {
	return methodOf(request) == methodPay
}

// usesPaymentCode also reads the method, for charges stored without the flag.
func usesPaymentCode(trade psp.Trade) bool { return trade.Direct || trade.Method == methodPay }
