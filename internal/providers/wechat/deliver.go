package wechat

import (
	"context"
	"errors"
	"net/url"
	"regexp"

	"github.com/wechatpay-apiv3/wechatpay-go/core"
	"github.com/wechatpay-apiv3/wechatpay-go/core/consts"
	"github.com/wechatpay-apiv3/wechatpay-go/services/refunddomestic"

	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Deliverer = (*Provider)(nil)

// destination is the body of the request that redirects an ABNORMAL refund
// (pay.weixin.qq.com/docs/merchant/apis/refund/refunds/create-abnormal-refund.html).
type destination struct {
	OutRefundNo *string `json:"out_refund_no"`
	Type        *string `json:"type"`
	BankType    *string `json:"bank_type,omitempty"`
	BankAccount *string `json:"bank_account,omitempty" encryption:"EM_APIV3"`
	RealName    *string `json:"real_name,omitempty" encryption:"EM_APIV3"`
}

// An undelivered refund can be redirected to the buyer's card or to the merchant's bank account. In the second case,
// the merchant must then repay the buyer.
const (
	toBuyer    = "USER_BANK_CARD"
	toMerchant = "MERCHANT_BANK_CARD"
)

// bankType matches WeChat Pay's code for a bank's debit cards, such as ICBC_DEBIT.
var bankType = regexp.MustCompile(`^[A-Z]{2,12}_DEBIT$`)

// holderName matches a name on a Chinese bank card, with its punctuation. Many names in GBK are also valid UTF-8, but
// for other scripts. Unicode's private use area holds rare characters that banks still encode there.
var holderName = regexp.MustCompile(`^[\p{Han}\p{Co}A-Za-z ·•・.,'/-]+$`)

// Deliver implements psp.Deliverer. The field "type" is toBuyer or toMerchant. toBuyer also needs the fields
// bank_type, bank_account and real_name.
func (p *Provider) Deliver(ctx context.Context, request psp.RefundRequest, fields map[string]string) psp.RefundResult {
	reported := p.QueryRefund(ctx, request)
	if reported.Destination != psp.Undelivered {
		reported.Err = errors.Join(psp.ErrNotRedirected, reported.Err)
		return reported
	}
	to := destination{OutRefundNo: &request.RefundID, Type: core.String(fields["type"])}
	switch {
	case fields["type"] == toMerchant:
	case fields["type"] != toBuyer:
		return notDelivered(reported, "invalid_request", "type must be USER_BANK_CARD, a card of the buyer's, or MERCHANT_BANK_CARD, the merchant's bank account")
	case !bankType.MatchString(fields["bank_type"]) || fields["bank_account"] == "" || fields["real_name"] == "":
		return notDelivered(reported, "invalid_request", "a card of the buyer's needs bank_type, such as ICBC_DEBIT, bank_account and real_name")
	case !holderName.MatchString(fields["real_name"]):
		return notDelivered(reported, "invalid_request",
			"real_name must be in Chinese characters or plain Latin letters, and the file in UTF-8")
	default:
		to.BankType, to.BankAccount, to.RealName = core.String(fields["bank_type"]), core.String(fields["bank_account"]), core.String(fields["real_name"])
	}
	if _, err := p.client.EncryptRequest(ctx, &to); err != nil {
		return notDelivered(reported, "", "the account could not be sealed for WeChat Pay")
	}
	response, err := p.client.Post(ctx, consts.WechatPayAPIServer+"/v3/refund/domestic/refunds/"+url.PathEscape(reported.TradeNo)+"/apply-abnormal-refund", to)
	if err != nil {
		problem := p.failure(ctx, refunding, response, err)
		if problem.Verdict == psp.InDoubt {
			return problem.ForRefund()
		}
		reported.Err = problem.Err
		return notDelivered(reported, problem.Code, problem.Message)
	}
	var refund refunddomestic.Refund
	if err := core.UnMarshalResponse(response.Response, &refund); err != nil {
		reported = p.QueryRefund(ctx, request)
	} else {
		reported = refundResult(request, &refund, response)
	}
	isAccepted := reported.Verdict == psp.Pending || reported.Verdict == psp.Succeeded
	if reported.Destination == psp.Undelivered || !isAccepted {
		// WeChat Pay took the request, so a status that does not show the redirect proves no rejection.
		return psp.Response{
			Verdict: psp.InDoubt, Code: reported.Code, Message: reported.Message, Err: reported.Err,
		}.ForRefund()
	}
	return reported
}

// notDelivered is the result for a refund that could not be redirected.
func notDelivered(reported psp.RefundResult, code, message string) psp.RefundResult {
	reported.Code, reported.Message = code, message
	return reported
}
