package pspsim

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/money"
)

// Difference is a discrepancy that a test plants. Either the provider's statements report a payment differently
// from the simulator's ledger, or something happens to the payment without a webhook.
type Difference struct {
	Provider   string `json:"provider"`
	OutTradeNo string `json:"out_trade_no"`
	// Difference selects the discrepancy:
	//   - "missing" leaves the payment out of the statements.
	//   - "refund_missing" leaves its refunds out.
	//   - "amount" overstates its amount, and "fee" overstates its fee.
	//   - "late" books the payment on the next day.
	//   - "disputed" books a chargeback, at Stripe and 2C2P.
	//   - "refunded" returns half of the payment, like a refund made in the provider's dashboard.
	//   - "refund_invented" lists a refund of a fifth of the payment, which nobody made.
	//   - "none" corrects the statements again.
	//
	// Three more values stand for events that are normal at a provider:
	//   - "coupon" makes the merchant fund a tenth of the payment, at Alipay and WeChat Pay.
	//   - "converted" makes Stripe settle the payment in EUR.
	//   - "debit_failed" makes Stripe reverse the payment a day later.
	Difference string `json:"difference"`
}

// These are the values of Difference.Difference.
const (
	differsMissing        = "missing"
	differsAmount         = "amount"
	differsFee            = "fee"
	differsLate           = "late"
	differsRefundMissing  = "refund_missing"
	differsDisputed       = "disputed"
	differsRefunded       = "refunded"
	differsCoupon         = "coupon"
	differsConverted      = "converted"
	differsDebitFailed    = "debit_failed"
	differsRefundInvented = "refund_invented"
	differsNone           = "none"
)

var differences = []string{
	differsMissing, differsAmount, differsFee, differsLate, differsRefundMissing, differsDisputed, differsRefunded,
	differsCoupon, differsConverted, differsDebitFailed, differsRefundInvented, differsNone,
}

// differenceProviders restricts some discrepancies to certain providers. The others work at every provider.
var differenceProviders = map[string][]string{
	differsDisputed: {stripeName, twoctwopName}, differsCoupon: {alipayName, wechatName},
	differsConverted: {stripeName}, differsDebitFailed: {stripeName},
}

// Differ plants a discrepancy, or returns an error if it does not apply.
func (s *Simulator) Differ(d Difference) error {
	if err := s.checkProvider(d.Provider); err != nil {
		return err
	}
	if !slices.Contains(differences, d.Difference) {
		return fmt.Errorf("difference is %q; it may be one of %q", d.Difference, differences)
	}
	if only := differenceProviders[d.Difference]; only != nil && !slices.Contains(only, d.Provider) {
		return fmt.Errorf("%s does not happen at %s: use %s", d.Difference, d.Provider, strings.Join(only, " or "))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.find(d.Provider, d.OutTradeNo)
	if t == nil || t.status != paid {
		return errNoTrade
	}
	if d.Difference == differsRefunded {
		return s.giveBackUntold(t, "", t.amount/2)
	}
	t.differs = d.Difference
	return nil
}

// Refund is a refund that was made without the provider's API, for example in its dashboard.
type Refund struct {
	Provider   string `json:"provider"`
	OutTradeNo string `json:"out_trade_no"`
	// RefundNo is the merchant's refund reference. If it is empty, the provider generates
	// one.
	RefundNo string `json:"refund_no"`
	Amount   int64  `json:"amount"`
}

// GiveBack books a refund dated right after the payment. It sends no webhook.
func (s *Simulator) GiveBack(r Refund) error {
	if err := s.checkProvider(r.Provider); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.find(r.Provider, r.OutTradeNo)
	if t == nil || t.status != paid {
		return errNoTrade
	}
	return s.giveBackUntold(t, r.RefundNo, r.Amount)
}

func (s *Simulator) giveBackUntold(t *trade, number string, amount int64) error {
	if amount < 1 || amount > t.amount-t.refunded() {
		return errors.New("so much is not left to give back")
	}
	made := refund{
		number: cmp.Or(number, inventedNumber(t.tradeNo, "dashboard")), ownNumber: s.nextNumber(), amount: amount,
		total: t.refunded() + amount, at: t.paidAt.Add(time.Second),
	}
	if own, ok := s.providers[t.provider].(interface {
		refundedElsewhere(t *trade, made refund, number string)
	}); ok {
		own.refundedElsewhere(t, made, number)
	}
	t.refunds = append(t.refunds, made)
	s.record(t, bookedRefund, made.amount, made.at)
	return nil
}

// Payment is a payment that is booked without a request to the simulator's API. It stands for a payment that
// payonce has no record of: another program made it on the same merchant account, or payonce lost its database.
type Payment struct {
	Provider   string `json:"provider"`
	OutTradeNo string `json:"out_trade_no"`
	Amount     int64  `json:"amount"`
	Currency   string `json:"currency"`
	// Mark is the metadata that the provider passes back with the payment. payonce puts its charge ID there.
	Mark string `json:"mark"`
	// At is the payment time. Zero means now.
	At time.Time `json:"at"`
	// Subject is what the payment is for. It may be empty.
	Subject string `json:"subject"`
	// Notifies makes the provider send the payment's webhook: at Stripe to its endpoints, and elsewhere to NotifyURL or
	// else to the configured server.
	Notifies  bool   `json:"notifies"`
	NotifyURL string `json:"notify_url"`
}

// Pay books a payment and returns the provider's transaction ID.
func (s *Simulator) Pay(p Payment) (tradeNo string, err error) {
	if err := s.checkProvider(p.Provider); err != nil {
		return "", err
	}
	if _, err := money.Exponent(p.Currency); err != nil || p.Amount < 1 || p.OutTradeNo == "" {
		return "", errors.New("out_trade_no, an amount above 0 and a currency are needed")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byNumber[tradeKey{p.Provider, p.OutTradeNo}] != nil {
		return "", errors.New("there is a trade with this number")
	}
	t := &trade{
		tradeKey: tradeKey{p.Provider, p.OutTradeNo}, outTradeNo: p.OutTradeNo, tradeNo: s.nextNumber(), amount: p.Amount,
		currency: p.Currency, subject: cmp.Or(p.Subject, "Green tea, \"large\" 🍵"), attach: p.Mark,
		notifyURL: p.NotifyURL,
	}
	if own, ok := s.providers[p.Provider].(interface{ paidElsewhere(t *trade) }); ok {
		own.paidElsewhere(t)
	}
	s.open(t)
	t.status, t.paidAt = paid, p.At
	if p.At.IsZero() {
		t.paidAt = clock.Now()
	}
	t.createdAt = t.paidAt
	s.record(t, bookedPayment, t.amount, t.paidAt)
	if p.Notifies {
		s.announce(t, event{kind: eventPaid})
	}
	return t.tradeNo, nil
}

// statements registers the control routes for statements. One of them serves 2C2P's settlement file, which the real
// 2C2P does not offer through its API.
func (s *Simulator) statements(mux *http.ServeMux) {
	mux.HandleFunc("POST /differences", serveControl(s.Differ))
	mux.HandleFunc("POST /refunds", serveControl(s.GiveBack))
	mux.HandleFunc("POST /payments", serveControl(func(p Payment) error {
		_, err := s.Pay(p)
		return err
	}))
	mux.HandleFunc("GET /statements/2c2p/{day}/{currency}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/csv")
		_, _ = io.WriteString(w, s.Settlement(r.PathValue("day"), r.PathValue("currency")))
	})
}

// Settlement returns 2C2P's settlement file for a day, which the real provider delivers by
// SFTP.
func (s *Simulator) Settlement(day, currency string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.providers[twoctwopName].(*twoctwopAPI).settlement(currency, day)
}

func serveControl[R any](do func(R) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var request R
		if !readJSON(w, r, &request) {
			return
		}
		switch err := do(request); {
		case errors.Is(err, errNoTrade):
			refuse(w, http.StatusNotFound, err)
		case err != nil:
			refuse(w, http.StatusBadRequest, err)
		default:
			writeJSON(w, http.StatusOK, request)
		}
	}
}
