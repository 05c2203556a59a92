package twoctwop

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"html"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/golang-jwt/jwt/v5"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers/psp"
)

// What a payment token takes (api-payment-token-request-parameter).
const (
	maxDescription   = 250
	maxWholeDigits   = 12
	maxReturnAddress = 2048
	maxLocale        = 10
	channelQR        = "QR"
)

var (
	// channel is the code of a group of channels, such as CC or EWALLET
	// (reference-payment-channels), which has more than the six characters of
	// api-payment-token-request-parameter.
	channel = regexp.MustCompile(`^[A-Za-z0-9]{1,20}$`)
	// knownFields are the request fields of our API that 2C2P is handed, each
	// with its greatest length in characters.
	knownFields = map[string]int{"frontendReturnUrl": maxReturnAddress, "return_url": maxReturnAddress, "locale": maxLocale}
)

// Numbers implements psp.Provider: an invoiceNo is AN 50, and AN 20 for a code that
// the buyer scans (api-payment-token-request-parameter), which he may choose where the
// page offers everything.
func (p *Provider) Numbers(method string) psp.Numbers {
	if method == "" || strings.Contains(method, channelQR) {
		return psp.Numbers{Min: 1, Max: 20}
	}
	return psp.Numbers{Min: 1, Max: 50}
}

// Validate implements psp.Provider. The method is one of 2C2P's payment
// channels, such as CC; empty means all that the merchant has.
func (p *Provider) Validate(request psp.ChargeRequest) error {
	amount, err := request.Money.Decimal()
	whole, _, _ := strings.Cut(amount, ".")
	switch {
	case err != nil:
		return &psp.FieldError{Field: "currency", Problem: "must be an ISO 4217 code for 2c2p"}
	case request.Money.Currency == noDecimals && request.Money.Amount%100 != 0:
		return &psp.FieldError{Field: "amount", Problem: "must be whole rupiah for 2c2p"}
	case request.Money.Amount < 1 || len(whole) > maxWholeDigits:
		return &psp.FieldError{Field: "amount", Problem: "must be above 0 and have at most 12 digits before the point for 2c2p"}
	case utf8.RuneCountInString(description(request)) > maxDescription:
		return &psp.FieldError{Field: "subject", Problem: "must have at most 250 characters, escaped as HTML, for 2c2p"}
	case request.Method != "" && !channel.MatchString(request.Method):
		return &psp.FieldError{Field: "method", Problem: "must be a payment channel of 1 to 20 letters or digits for 2c2p"}
	}
	for name, value := range request.Fields {
		limit, known := knownFields[name]
		if !known {
			return &psp.FieldError{Field: name, Problem: "is not a field that 2c2p takes"}
		}
		if utf8.RuneCountInString(value) > limit {
			return &psp.FieldError{Field: name, Problem: "is longer than 2c2p takes"}
		}
	}
	return nil
}

// description falls back to our number, since 2C2P wants one, and is escaped
// as the page asks.
func description(request psp.ChargeRequest) string {
	if request.Subject == "" {
		return request.Number
	}
	return html.EscapeString(request.Subject)
}

// Charge implements psp.Provider: it asks for the page that the buyer pays on.
// Verdict Succeeded is only for an order that turns out to be paid already:
// Paid is then what 2C2P says was paid, which the caller compares.
func (p *Provider) Charge(ctx context.Context, request psp.ChargeRequest) psp.Result {
	if err := p.Validate(request); err != nil {
		// 2C2P would refuse it again and again; it is not even sent.
		return psp.Result{Verdict: psp.Terminal, Message: err.Error(), Err: err}
	}
	amount, err := orderAmount(request.Money)
	if err != nil {
		return psp.Result{Verdict: psp.Transient, Err: err}
	}
	asked := p.tokenRequest(request, amount)
	told, err := p.requestToken(ctx, asked)
	if err == nil && told.RespCode == codeWrongExpiry {
		// Nothing was made. Without it the page has an end of 2C2P's own.
		delete(asked, claimExpiry)
		told, err = p.requestToken(ctx, asked)
	}
	if err != nil {
		return failed(charging, err)
	}
	if told.RespCode == codeExistingInvoice || told.RespCode == codeDuplicatedInvoice {
		return p.resolveUsedInvoice(ctx, request, told)
	}
	if told.RespCode != codeSuccess {
		return classified(charging, told.RespCode, told.RespDesc)
	}
	if told.WebPaymentURL == "" {
		return psp.Result{Code: told.RespCode, Err: errors.New("2c2p: the response names no payment page")}
	}
	return psp.Result{
		Verdict: psp.Pending, Code: told.RespCode, PayableUntil: payableUntil(request.ExpiresAt),
		Next: map[string]string{"payment_url": told.WebPaymentURL, "payment_token": told.PaymentToken},
	}
}

// tokenLife is how long a buyer can begin to pay (api-payment-token-response-parameter).
const tokenLife = 30 * time.Minute

func payableUntil(end time.Time) time.Time {
	until := clock.Now().Add(tokenLife)
	if !end.IsZero() && end.Before(until) {
		return end
	}
	return until
}

// claimExpiry is until when the buyer can pay, by the merchant's clock
// (api-payment-token-request-parameter).
const claimExpiry = "paymentExpiry"

// tokenRequest has an idempotencyID, by which 2C2P recognises a retry.
func (p *Provider) tokenRequest(request psp.ChargeRequest, amount string) jwt.MapClaims {
	claims := jwt.MapClaims{
		"merchantID": p.merchantID, "invoiceNo": request.Number, "description": description(request),
		"amount": json.Number(amount), "currencyCode": request.Money.Currency,
		"idempotencyID": request.Number, "userDefined2": request.Mark.String(),
	}
	for name, value := range map[string]string{
		"backendReturnUrl":  p.notifyURL,
		"frontendReturnUrl": cmp.Or(request.Fields["frontendReturnUrl"], request.Fields["return_url"]), "locale": request.Fields["locale"],
	} {
		if value != "" {
			claims[name] = value
		}
	}
	if !request.ExpiresAt.IsZero() {
		claims[claimExpiry] = request.ExpiresAt.In(p.zone).Format(time.DateTime)
	}
	if request.Method != "" {
		claims["paymentChannel"] = []string{request.Method}
	}
	return claims
}

// resolveUsedInvoice looks up an invoice that 2C2P says exists. If it has no payment, the
// number was used with other parameters and the retry needs a new one.
func (p *Provider) resolveUsedInvoice(ctx context.Context, request psp.ChargeRequest, rejection message) psp.Result {
	result := p.Query(ctx, psp.Trade{Number: request.Number, Money: request.Money})
	if result.Verdict == psp.NotFound || result.Verdict == psp.Terminal {
		return psp.Result{Verdict: psp.Transient, Spent: true, InUse: true, Code: rejection.RespCode, Message: rejection.RespDesc}
	}
	return result
}

// requestToken accepts an error without a signature: it hands the buyer no page, so
// trusting it cannot move money.
func (p *Provider) requestToken(ctx context.Context, claims jwt.MapClaims) (message, error) {
	response, err := p.call(ctx, p.tokenURL, claims)
	if unsigned := (*errUnsigned)(nil); errors.As(err, &unsigned) && unsigned.code != codeSuccess {
		return message{RespCode: unsigned.code, RespDesc: unsigned.description}, nil
	}
	return response, err
}
