package psp

// DeclineReason is the provider-neutral meaning of a failed charge's code.
type DeclineReason int

// The reasons why a charge fails. Package casetext explains each.
const (
	DeclineInsufficientFunds DeclineReason = iota
	DeclineBuyerLimit
	DeclineExpiredCard
	DeclineCardDetails
	DeclineWrongPIN
	DeclinePINAttempts
	DeclineAuthentication
	DeclineByIssuer
	DeclineFraud
	DeclineUnsupportedMethod
	DeclineBuyerAccount
	DeclineRisk
	DeclinePaymentCode
	DeclineCancelled
	DeclineTimeout
	DeclineClosed
	DeclineSelfPayment
	DeclineOtherBuyer
	DeclineAmount
	DeclineMerchantAccount
	DeclineIssuerUnavailable
	DeclineDuplicate
	DeclineTestMode
	DeclineByOperator
)

// RefundFailure is the provider-neutral meaning of a failed refund's code.
type RefundFailure int

// The reasons why a refund fails. Package casetext explains each.
const (
	RefundInsufficientBalance RefundFailure = iota
	RefundExpiredCard
	RefundLostCard
	RefundBuyerAccount
	RefundTooLate
	RefundAlreadyMade
	RefundTooLarge
	RefundFullOnly
	RefundDisputed
	RefundNotAllowed
	RefundRejectedByOperator
	RefundConverted
)

// finalRefundFailures are the failures that neither waiting nor any action of the merchant
// can fix.
var finalRefundFailures = []RefundFailure{
	RefundExpiredCard, RefundLostCard, RefundTooLate, RefundAlreadyMade, RefundTooLarge, RefundFullOnly, RefundDisputed,
	RefundConverted,
}

// MayBeRepaid reports whether the failure suggests that the buyer already has the money back, through an earlier
// refund or a dispute.
func (f RefundFailure) MayBeRepaid() bool {
	return f == RefundAlreadyMade || f == RefundTooLarge || f == RefundDisputed
}
