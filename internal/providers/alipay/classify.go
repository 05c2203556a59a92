package alipay

import (
	"crypto/rsa"
	"errors"
	"slices"
	"strings"

	sdk "github.com/smartwalle/alipay/v3"

	"github.com/payonce/payonce/internal/providers/psp"
)

// These codes need special handling.
const (
	// codeHasSuccess says that the order is paid already.
	codeHasSuccess = "ACQ.TRADE_HAS_SUCCESS"
	// codeHasClose says that the trade ended unpaid or was refunded in full.
	codeHasClose = "ACQ.TRADE_HAS_CLOSE"
	// These codes mean that a trade with different parameters uses the out_trade_no.
	codeOtherTerms = "ACQ.CONTEXT_INCONSISTENT"
	codeOtherBuyer = "ACQ.TRADE_BUYER_NOT_MATCH"
	// codeNoMoreQRCodes says that this out_trade_no gets no further QR code.
	codeNoMoreQRCodes = "ACQ.APPLY_PC_MERCHANT_CODE_ERROR"
	// codeAuthCodeInvalid means that the buyer's code is wrong or already used, possibly by this same order.
	codeAuthCodeInvalid = "ACQ.PAYMENT_AUTH_CODE_INVALID"
	// codeTradeNotExist means NotFound in the response to a query.
	codeTradeNotExist = "ACQ.TRADE_NOT_EXIST"
)

// outcomes holds what an error code means for a charge and for a refund. The zero value, in doubt, applies where the
// code is not documented for that operation. The field again means that the refund may be resent under the same
// reference once the merchant has fixed the cause.
type outcomes struct {
	charge, refund psp.Verdict
	again          bool
}

// codes classifies each sub_code, and each code that has no sub_code. An unlisted code is in doubt.
// docs/psp/alipay-reference.md lists the sources.
var codes = map[string]outcomes{
	// Alipay itself does not know the outcome, so a status query is needed.
	"20000":                        {},
	"isp.unknow-error":             {},
	"aop.unknow-error":             {},
	"ACQ.SYSTEM_ERROR":             {},
	"ACQ.ENTERPRISE_PAY_BIZ_ERROR": {},

	// The trade can no longer be charged and may be paid, so a status query is needed.
	codeHasSuccess:           {},
	"ACQ.TRADE_HAS_FINISHED": {refund: psp.Terminal},
	"ACQ.TRADE_STATUS_ERROR": {refund: psp.Terminal},

	// Permanent rejections of charges and refunds.
	"ACQ.BUYER_ENABLE_STATUS_FORBID": {charge: psp.Terminal, refund: psp.Terminal},
	"ACQ.BUYER_NOT_EXIST":            {charge: psp.Terminal, refund: psp.Terminal},
	"ACQ.CURRENCY_NOT_SUPPORT":       {charge: psp.Terminal, refund: psp.Terminal},
	"ACQ.CUSTOMER_VALIDATE_ERROR":    {charge: psp.Terminal, refund: psp.Terminal},
	"ACQ.INVALID_PARAMETER":          {charge: psp.Terminal, refund: psp.Terminal},
	codeHasClose:                     {charge: psp.Terminal, refund: psp.Terminal},

	// Permanent rejections of charges.
	"ACQ.ACCESS_FORBIDDEN":                       {charge: psp.Terminal},
	"ACQ.AMOUNT_OR_CURRENCY_ERROR":               {charge: psp.Terminal},
	"ACQ.BEYOND_PAY_RESTRICTION":                 {charge: psp.Terminal},
	"ACQ.BEYOND_PER_RECEIPT_DAY_RESTRICTION":     {charge: psp.Terminal},
	"ACQ.BEYOND_PER_RECEIPT_RESTRICTION":         {charge: psp.Terminal},
	"ACQ.BEYOND_PER_RECEIPT_SINGLE_RESTRICTION":  {charge: psp.Terminal},
	"ACQ.BUYER_BALANCE_NOT_ENOUGH":               {charge: psp.Terminal},
	"ACQ.BUYER_BANKCARD_BALANCE_NOT_ENOUGH":      {charge: psp.Terminal},
	"ACQ.BUYER_PAYMENT_AMOUNT_DAY_LIMIT_ERROR":   {charge: psp.Terminal},
	"ACQ.BUYER_PAYMENT_AMOUNT_MONTH_LIMIT_ERROR": {charge: psp.Terminal},
	"ACQ.BUYER_SELLER_EQUAL":                     {charge: psp.Terminal},
	codeOtherTerms:                               {charge: psp.Terminal},
	"ACQ.ERROR_BALANCE_PAYMENT_DISABLE":          {charge: psp.Terminal},
	"ACQ.ERROR_BUYER_CERTIFY_LEVEL_LIMIT":        {charge: psp.Terminal},
	"ACQ.EXIST_FORBIDDEN_WORD":                   {charge: psp.Terminal},
	"ACQ.INVALID_RECEIVE_ACCOUNT":                {charge: psp.Terminal},
	"ACQ.INVALID_STORE_ID":                       {charge: psp.Terminal},
	"ACQ.MERCHANT_AGREEMENT_INVALID":             {charge: psp.Terminal},
	"ACQ.MERCHANT_AGREEMENT_NOT_EXIST":           {charge: psp.Terminal},
	"ACQ.MERCHANT_PERM_RECEIPT_SUSPEND_LIMIT":    {charge: psp.Terminal},
	"ACQ.MERCHANT_STATUS_NOT_NORMAL":             {charge: psp.Terminal},
	"ACQ.MOBILE_PAYMENT_SWITCH_OFF":              {charge: psp.Terminal},
	"ACQ.NO_PAYMENT_INSTRUMENTS_AVAILABLE":       {charge: psp.Terminal},
	"ACQ.NOW_TIME_AFTER_EXPIRE_TIME_ERROR":       {charge: psp.Terminal},
	"ACQ.PARTNER_ERROR":                          {charge: psp.Terminal},
	codeAuthCodeInvalid:                          {charge: psp.Terminal},
	"ACQ.PAYMENT_FAIL":                           {charge: psp.Terminal},
	"ACQ.PAYMENT_REQUEST_HAS_RISK":               {charge: psp.Terminal},
	"ACQ.PULL_MOBILE_CASHIER_FAIL":               {charge: psp.Terminal},
	"ACQ.SELLER_BEEN_BLOCKED":                    {charge: psp.Terminal},
	"ACQ.SELLER_NOT_EXIST":                       {charge: psp.Terminal},
	"ACQ.TOTAL_FEE_EXCEED":                       {charge: psp.Terminal},
	codeOtherBuyer:                               {charge: psp.Terminal},
	"ACQ.USER_FACE_PAYMENT_SWITCH_OFF":           {charge: psp.Terminal},

	// Charges rejected for a limit, a risk rule or the merchant's setup.
	"ACQ.BIZ_PRODUCT_NOT_ALLOWED":                         {charge: psp.Terminal},
	"ACQ.BUYER_NOT_MAINLAND_CERT":                         {charge: psp.Terminal},
	"ACQ.CARD_TYPE_ERROR":                                 {charge: psp.Terminal},
	"ACQ.CARD_USER_NOT_MATCH":                             {charge: psp.Terminal},
	"ACQ.CERT_EXPIRED":                                    {charge: psp.Terminal},
	"ACQ.DEFAULT_SETTLE_RULE_NOT_EXIST":                   {charge: psp.Terminal},
	"ACQ.ERROR_SELLER_CERTIFY_LEVEL_LIMIT":                {charge: psp.Terminal},
	"ACQ.ILLEGAL_ARGUMENT":                                {charge: psp.Terminal},
	"ACQ.MERCHANT_PERM_RECEIPT_DAY_LIMIT":                 {charge: psp.Terminal},
	"ACQ.MERCHANT_PERM_RECEIPT_SINGLE_LIMIT":              {charge: psp.Terminal},
	"ACQ.NOT_CERTIFIED_USER":                              {charge: psp.Terminal},
	"ACQ.NOT_SUPPORT_PAYMENT_INST":                        {charge: psp.Terminal},
	"ACQ.OPEN_ID_NOT_TINY_APP":                            {charge: psp.Terminal},
	"ACQ.PAYER_UNMATCHED":                                 {charge: psp.Terminal},
	"ACQ.PLATFORM_BUSINESS_ACQUIRE_MODE_MUST_MERCHANT_ID": {charge: psp.Terminal},
	"ACQ.PRODUCT_AMOUNT_LIMIT_ERROR":                      {charge: psp.Terminal},
	"ACQ.PRODUCT_NOT_SUPPORT_IN_TINY_APP":                 {charge: psp.Terminal},
	"ACQ.REQUEST_AMOUNT_EXCEED":                           {charge: psp.Terminal},
	"ACQ.RESTRICTED_MERCHANT_INDUSTRY":                    {charge: psp.Terminal},
	"ACQ.RISK_MERCHANT_IP_NOT_EXIST":                      {charge: psp.Terminal},
	"ACQ.ROYALTY_ACCOUNT_NOT_EXIST":                       {charge: psp.Terminal},
	"ACQ.SECONDARY_MERCHANT_ALIPAY_ACCOUNT_INVALID":       {charge: psp.Terminal},
	"ACQ.SECONDARY_MERCHANT_CARD_ALIAS_NO_INVALID":        {charge: psp.Terminal},
	"ACQ.SECONDARY_MERCHANT_ID_BLANK":                     {charge: psp.Terminal},
	"ACQ.SECONDARY_MERCHANT_ID_INVALID":                   {charge: psp.Terminal},
	"ACQ.SECONDARY_MERCHANT_ISV_PUNISH_INDIRECT":          {charge: psp.Terminal},
	"ACQ.SECONDARY_MERCHANT_NOT_MATCH":                    {charge: psp.Terminal},
	"ACQ.SECONDARY_MERCHANT_STATUS_ERROR":                 {charge: psp.Terminal},
	"ACQ.SMILE_PAY_MERCHANT_NOT_MATCH":                    {charge: psp.Terminal},
	"ACQ.STORE_INFO_INVALID":                              {charge: psp.Terminal},
	"ACQ.SUB_GOODS_SIZE_MAX_COUNT":                        {charge: psp.Terminal},
	"ACQ.SUB_MERCHANT_CREATE_FAIL":                        {charge: psp.Terminal},
	"ACQ.SUB_MERCHANT_TYPE_INVALID":                       {charge: psp.Terminal},
	"ACQ.UNBOUND_APPLICATION":                             {charge: psp.Terminal},
	"ACQ.UN_SUPPORT_TRADE_SCENE":                          {charge: psp.Terminal},
	"ACQ.USER_LOGONID_DUP":                                {charge: psp.Terminal},

	// A retry under a new reference can succeed.
	codeNoMoreQRCodes: {charge: psp.Transient},

	// The reference already refunded a different amount. This needs a status query and review.
	"ACQ.DISCORDANT_REPEAT_REQUEST": {},

	// Refunds that can be resent later: the balance is too low, a fee could not be returned, or the split
	// among receivers is invalid.
	"ACQ.ALLOC_AMOUNT_VALIDATE_ERROR":            retryableRefund,
	"ACQ.OVERDRAFT_AGREEMENT_NOT_MATCH":          retryableRefund,
	"ACQ.OVERDRAFT_ASSIGN_ACCOUNT_INVALID":       retryableRefund,
	"ACQ.REFUNDALLOC_UNAUTH_LIMIT":               retryableRefund,
	"ACQ.REFUND_CHARGE_ERROR":                    retryableRefund,
	"ACQ.REFUND_ROYALTY_PAYEE_ACCOUNT_NOT_EXIST": retryableRefund,
	"ACQ.SELLER_BALANCE_NOT_ENOUGH":              retryableRefund,
	"ACQ.TRADE_SETTLE_ERROR":                     {charge: psp.Terminal, refund: psp.Terminal, again: true},

	// Permanent rejections of refunds.
	"ACQ.BUYER_ERROR":                           {refund: psp.Terminal},
	"ACQ.NOT_ALLOW_PARTIAL_REFUND":              {refund: psp.Terminal},
	"ACQ.ONLINE_TRADE_VOUCHER_NOT_ALLOW_REFUND": {refund: psp.Terminal},
	"ACQ.REASON_TRADE_BEEN_FREEZEN":             {refund: psp.Terminal},
	"ACQ.REASON_TRADE_REFUND_FEE_ERR":           {refund: psp.Terminal},
	"ACQ.REASON_TRADE_STATUS_INVALID":           {refund: psp.Terminal},
	"ACQ.REFUND_ACCOUNT_NOT_EXIST":              {refund: psp.Terminal},
	"ACQ.REFUND_AMT_NOT_EQUAL_TOTAL":            {refund: psp.Terminal},
	"ACQ.REFUND_FEE_ERROR":                      {refund: psp.Terminal},
	"ACQ.TRADE_NOT_ALLOW_REFUND":                {refund: psp.Terminal},
	codeTradeNotExist:                           {refund: psp.Terminal},
	"ACQ.USER_NOT_MATCH_ERR":                    {refund: psp.Terminal},

	// Rejected before processing, because of our configuration or a rate limit. A retry may succeed.
	"20001":                            notProcessed,
	"40001":                            notProcessed,
	"40002":                            notProcessed,
	"40003":                            notProcessed,
	"40005":                            notProcessed,
	"40006":                            notProcessed,
	"aop.app-auth-token-time-out":      notProcessed,
	"aop.auth-token-time-out":          notProcessed,
	"aop.invalid-app-auth-token":       notProcessed,
	"aop.invalid-auth-token":           notProcessed,
	"isv.app-call-limited":             notProcessed,
	"isv.forbidden-api":                notProcessed,
	"isv.insufficient-isv-permissions": notProcessed,
	"isv.invalid-app-id":               notProcessed,
	"isv.invalid-charset":              notProcessed,
	"isv.invalid-format":               notProcessed,
	"isv.invalid-method":               notProcessed,
	"isv.invalid-parameter":            notProcessed,
	"isv.invalid-signature":            notProcessed,
	"isv.invalid-signature-type":       notProcessed,
	"isv.invalid-timestamp":            notProcessed,
	"isv.method-call-limited":          notProcessed,
	"isv.missing-app-id":               notProcessed,
	"isv.missing-method":               notProcessed,
	"isv.missing-signature":            notProcessed,
	"isv.missing-signature-config":     notProcessed,
	"isv.missing-signature-key":        notProcessed,
	"isv.missing-signature-type":       notProcessed,
	"isv.missing-timestamp":            notProcessed,
	"isv.missing-version":              notProcessed,
}

var (
	notProcessed    = outcomes{charge: psp.Transient, refund: psp.Transient}
	retryableRefund = outcomes{refund: psp.Terminal, again: true}
)

// settingsCodes are the parent codes with which the gateway refuses the application, its signature or its permissions
// (opendocs.alipay.com/common/02km9f).
var settingsCodes = []sdk.Code{"20001", "40001", "40002", "40003", "40006"}

// operation is the kind of call that a response belongs to.
type operation int

const (
	charging operation = iota
	refunding
	asking
)

// classifyRejection returns the outcome of a rejection. A rejected query proves nothing, unless it says that
// the trade does not exist.
func classifyRejection(op operation, problem sdk.Error) psp.ChargeResult {
	result := psp.Response{Code: problem.SubCode, Message: problem.SubMsg}.ForCharge()
	if problem.SubCode == "" {
		result.Code, result.Message = string(problem.Code), problem.Msg
	}
	// An unknown sub_code is classified by its parent code, some of which mean that the request was not
	// processed (opendocs.alipay.com/common/02km9f).
	meaning, known := codes[result.Code]
	if !known {
		meaning = codes[string(problem.Code)]
	}
	switch op {
	case charging:
		result.Verdict = meaning.charge
		result.BuyerUnseen = slices.Contains(settingsCodes, problem.Code) && !strings.HasSuffix(result.Code, "-call-limited")
	case refunding:
		result.Verdict = meaning.refund
	case asking:
		// The documentation of the refund query also lists this code without the ACQ. prefix.
		if result.Code == codeTradeNotExist || "ACQ."+result.Code == codeTradeNotExist {
			result.Verdict = psp.NotFound
		}
	}
	return result
}

// failure classifies an error or an unsuccessful response. status reads the response, which is nil if none
// arrived.
func failure[A any](op operation, err error, response *A, status func() sdk.Error) (psp.ChargeResult, bool) {
	var unsigned *sdk.Error
	switch {
	case errors.As(err, &unsigned) && unsigned != nil:
		return classifyUnsigned(op, *unsigned), true
	case errors.Is(err, psp.ErrUnsent) && op != asking:
		return psp.Response{
			Verdict: psp.Transient, Err: err, Message: "Alipay could not be reached",
		}.ForCharge(), true
	case errors.Is(err, rsa.ErrVerification):
		return psp.Response{Verdict: psp.InDoubt, Err: psp.NewSignatureError(Name)}.ForCharge(), true
	case err != nil:
		return psp.Response{Verdict: psp.InDoubt, Err: err}.ForCharge(), true
	case response == nil:
		return psp.Response{
			Verdict: psp.InDoubt, Err: errors.New("alipay: the response is empty"),
		}.ForCharge(), true
	}
	if problem := status(); problem.IsFailure() {
		return classifyRejection(op, problem), true
	}
	return psp.ChargeResult{}, false
}

// classifyUnsigned handles a rejection without Alipay's signature. The gateway omits the signature if it does
// not know the application. No other unsigned response is trusted.
func classifyUnsigned(op operation, problem sdk.Error) psp.ChargeResult {
	result := classifyRejection(op, problem)
	if result.Verdict != psp.Transient {
		result.Verdict = psp.InDoubt
	}
	return result
}
