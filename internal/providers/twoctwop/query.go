package twoctwop

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

const timeLayout = "20060102150405"

// unclearLimit is how long 2C2P may report an unknown result before a case is opened.
const unclearLimit = time.Hour

// inquire queries a payment. A response must be signed and name the invoice, except for "not found": 2C2P leaves
// invoiceNo null in that response, and it proves nothing by itself.
func (p *Provider) inquire(ctx context.Context, invoiceNo string) (message, error) {
	response, err := p.call(ctx, p.inquiryURL, jwt.MapClaims{"merchantID": p.merchantID, "invoiceNo": invoiceNo, "locale": "en"})
	if unsigned := (*errUnsigned)(nil); errors.As(err, &unsigned) && unsigned.code == codeNotFound {
		return message{RespCode: unsigned.code, RespDesc: unsigned.description}, nil
	}
	if err != nil || (response.MerchantID == p.merchantID && response.InvoiceNo == invoiceNo) {
		return response, err
	}
	unnamed := cmp.Or(response.MerchantID, p.merchantID) == p.merchantID && cmp.Or(response.InvoiceNo, invoiceNo) == invoiceNo
	failure := codes[response.RespCode].payment == psp.InDoubt && !slices.Contains(mismatchCodes, response.RespCode)
	if failure || (unnamed && response.RespCode == codeNotFound) {
		return message{RespCode: response.RespCode, RespDesc: response.RespDesc}, nil
	}
	return message{}, errors.New("2c2p: the response is about another invoice")
}

// Query implements psp.Provider. A decline is final only once the page has expired, because until then the buyer
// can try another card on it.
func (p *Provider) Query(ctx context.Context, trade psp.Trade) psp.Result {
	payment, err := p.inquire(ctx, trade.Number)
	if err != nil {
		return failed(asking, err)
	}
	result := classifyCode(asking, payment.RespCode, payment.RespDesc)
	result.TradeNo, result.Mark = payment.reference(), psp.ParseMark(payment.UserDefined2)
	result.OtherIDs = payment.otherIDs()
	switch {
	case slices.Contains(mismatchCodes, payment.RespCode):
		return reportMismatch(result, payment, trade)
	case result.Verdict == psp.Succeeded:
		result.PaidAt, result.Refunded = p.paymentTime(payment), payment.RespCode == codeRefunded
		return addPaidAmount(result, payment, trade)
	case result.Verdict == psp.Terminal && !slices.Contains(pageEnded, payment.RespCode) && !pageExpired(trade):
		result.Verdict, result.TradeNo = psp.Pending, "" // the next card gets another tranRef
	case payment.RespCode == codePending:
		// A payment that is still pending after the page has expired was started outside the page, such as at a
		// counter. The second call of pageExpired is for a charge that is already submitted, which has no ExpiresAt.
		result.Submitted = pageExpired(trade) && pageExpired(psp.Trade{StartedAt: trade.StartedAt, SentAt: trade.SentAt})
	}
	return result
}

// Close implements psp.Provider. 2C2P's cancel call no longer works (api-cancel-transaction),
// so Close waits for the page to expire. A payment that was started, such as at a counter,
// stays open until 2C2P reports its end.
func (p *Provider) Close(ctx context.Context, trade psp.Trade) psp.Result {
	result := p.Query(ctx, trade)
	switch {
	case result.Verdict == psp.NotFound && pageExpired(trade):
		result.Verdict = psp.Terminal
	case result.Verdict == psp.NotFound:
		result.Verdict = psp.Pending
	case result.Verdict == psp.InDoubt && result.TradeNo != "" && result.Err == nil && clock.Now().Sub(trade.StartedAt) >= unclearLimit:
		return reportMismatch(result, message{}, trade)
	}
	return result
}

// pageExpired reports whether all payment tokens of the charge have expired. An early ExpiresAt is not enough by
// itself, because 2C2P may have rejected that expiry and applied its default.
func pageExpired(trade psp.Trade) bool {
	passed := func(at time.Time) bool { return !clock.Now().Before(at.Add(psp.CloseGrace)) }
	if !trade.ExpiresAt.IsZero() && passed(trade.ExpiresAt) {
		return passed(trade.StartedAt.Add(tokenTTL))
	}
	return passed(cmp.Or(trade.SentAt, trade.StartedAt).Add(tokenTTL))
}

// paymentTime parses the time of a payment, which 2C2P sends without a time zone. A time in the future shows
// that the configured zone is wrong, and counts as unknown.
func (p *Provider) paymentTime(payment message) time.Time {
	at, err := time.ParseInLocation(timeLayout, string(payment.TransactionDateTime), p.zone)
	if err != nil || at.After(clock.Now().Add(psp.CloseGrace)) {
		return time.Time{}
	}
	return at.UTC()
}

// reportMismatch reports a payment of another or an unknown amount, which opens a case.
func reportMismatch(result psp.Result, payment message, trade psp.Trade) psp.Result {
	result.Verdict, result.Paid = psp.Succeeded, money.Money{Currency: trade.Money.Currency}
	if amount, err := payment.money(); err == nil && amount != trade.Money {
		result.Paid = amount
	}
	return result
}

// addPaidAmount sets the paid amount. If 2C2P reports two amounts, it prefers the one that equals the order's.
// An unreadable amount leaves the charge in doubt.
func addPaidAmount(result psp.Result, payment message, trade psp.Trade) psp.Result {
	amount, err := payment.money()
	if trade.Money.Amount > 0 && payment.fxMoney() == trade.Money {
		amount, err = trade.Money, nil
	}
	if err != nil || amount.Amount < 1 {
		result.Verdict, result.Err = psp.InDoubt, cmp.Or(err, errors.New("2c2p: the payment has no amount"))
		return result
	}
	result.Paid = amount
	return result
}
