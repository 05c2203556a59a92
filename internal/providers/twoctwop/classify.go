package twoctwop

import (
	"errors"

	"github.com/payonce/payonce/internal/providers/psp"
)

// These codes need special handling.
const (
	codeSuccess = "0000"
	codePending = "0001"
	// codeExistingInvoice and codeDuplicatedInvoice mean that the invoiceNo is already in use.
	codeExistingInvoice   = "9015"
	codeDuplicatedInvoice = "5005"
	// codeCancelled and codeExpired mean that the payment ended unpaid.
	codeCancelled = "0003"
	codeExpired   = "5009"
	codeNotFound  = "2002"
	// codeSettled means that the acquirer has received the payment's money.
	codeSettled  = "4110"
	codeRefunded = "4120"
	// codeWrongExpiry rejects the requested expiry of a payment page.
	codeWrongExpiry = "9008"
	// These codes report a chargeback, a rejected chargeback and a failed chargeback.
	codeChargeback         = "4130"
	codeChargebackRejected = "4131"
	codeChargebackFailed   = "4132"
	// codeLate is a payment that was made after the page had expired.
	codeLate = "5017"
	// codeConverted is payonce's own code. It rejects the refund of a payment that 2C2P converted to another currency.
	codeConverted = "payonce_converted_payment"

	// The payment maintenance API, which handles refunds and voids, has two-digit result codes.
	resultSuccess         = "00"
	resultStatusInvalid   = "12"
	resultNoTransaction   = "16"
	resultRefundForbidden = "41"
	resultAllRefunded     = "49"
)

// mismatchCodes mean that the buyer paid, but not as requested: too much, too little, in part, or with a conditional
// approval (response-code-payment). 2C2P does not document which amount it reports with these codes, so a person must
// review the payment.
var mismatchCodes = []string{"4008", "4010", "4011", "4016", "5015", "5016"}

// pageEnded lists the failure codes after which the buyer cannot try again on the same payment page.
var pageEnded = []string{codeCancelled, codeExpired, "9020"}

// blamedFields maps rejections of a payment token request to the request field that they are about.
var blamedFields = map[string]string{"9009": "amount", "9010": "currency", "9058": "method"}

// outcomes holds what a code means in each kind of response:
//   - token: the response to a payment token request.
//   - payment: a status query's response or a webhook.
//   - refund: the response to a refund or void.
//
// An omitted field is psp.InDoubt, the zero value. A field is omitted if 2C2P does not document the code for that kind
// of response.
type outcomes struct{ token, payment, refund psp.Verdict }

// codes classifies the response codes. An unlisted code is in doubt.
var codes = map[string]outcomes{
	codeSuccess: {token: psp.Pending, payment: psp.Succeeded},

	// These codes leave the result in doubt: 2C2P does not know the outcome, or the money did not move as requested. A
	// status query or a person has to decide.
	"0999": {},
	"2000": {},
	"2003": {},
	"4000": {},
	"4006": {},
	"4008": {},
	"4010": {},
	"4011": {},
	"4016": {},
	"4020": {},
	"4021": {},
	"4022": {},
	"4032": {},
	"4045": {},
	"4046": {},
	"4047": {},
	"4048": {},
	"4050": {},
	"4068": {},
	"4090": {},
	"4091": {},
	"4094": {},
	"4096": {},
	"4140": {},
	"5002": {},
	"5003": {},
	"5015": {},
	"5016": {},
	"5019": {},
	"5998": {},
	"9040": {},
	"9041": {},
	"9990": {},
	"9991": {},
	"9992": {},
	"9993": {},
	"9994": {},
	"9995": {},
	"9996": {},
	"9997": {},
	"9998": {},
	"9999": {},

	// The reference is in use and may be paid, so a status query is needed.
	codeDuplicatedInvoice: {},
	codeExistingInvoice:   {},

	// The buyer has not paid yet, or the payment is in progress.
	codePending: {payment: psp.Pending},
	"1000":      {payment: psp.Pending},
	"1001":      {payment: psp.Pending},
	"1002":      {payment: psp.Pending},
	"1003":      {payment: psp.Pending},
	"1004":      {payment: psp.Pending},
	"1005":      {payment: psp.Pending},
	"2001":      {payment: psp.Pending},
	"4009":      {payment: psp.Pending},

	// These codes mean that the payment was made, whatever happened to it afterwards.
	codeSettled:            {payment: psp.Succeeded},
	codeRefunded:           {payment: psp.Succeeded},
	"4121":                 {payment: psp.Succeeded},
	"4122":                 {payment: psp.Succeeded},
	codeChargeback:         {payment: psp.Succeeded},
	codeChargebackRejected: {payment: psp.Succeeded},
	codeChargebackFailed:   {payment: psp.Succeeded},
	codeLate:               {payment: psp.Succeeded},

	codeNotFound: {payment: psp.NotFound},

	// The payment was declined or abandoned, so no money moved.
	codeCancelled: {payment: psp.Terminal},
	"0004":        {payment: psp.Terminal},
	"4001":        {payment: psp.Terminal},
	"4002":        {payment: psp.Terminal},
	"4003":        {payment: psp.Terminal},
	"4004":        {payment: psp.Terminal},
	"4005":        {payment: psp.Terminal},
	"4007":        {payment: psp.Terminal},
	"4012":        {payment: psp.Terminal},
	"4013":        {payment: psp.Terminal},
	"4014":        {payment: psp.Terminal},
	"4015":        {payment: psp.Terminal},
	"4017":        {payment: psp.Terminal},
	"4018":        {payment: psp.Terminal},
	"4019":        {payment: psp.Terminal},
	"4023":        {payment: psp.Terminal},
	"4030":        {payment: psp.Terminal},
	"4031":        {payment: psp.Terminal},
	"4033":        {payment: psp.Terminal},
	"4034":        {payment: psp.Terminal},
	"4035":        {payment: psp.Terminal},
	"4036":        {payment: psp.Terminal},
	"4037":        {payment: psp.Terminal},
	"4038":        {payment: psp.Terminal},
	"4039":        {payment: psp.Terminal},
	"4040":        {payment: psp.Terminal},
	"4041":        {payment: psp.Terminal},
	"4042":        {payment: psp.Terminal},
	"4043":        {payment: psp.Terminal},
	"4044":        {payment: psp.Terminal},
	"4051":        {payment: psp.Terminal},
	"4052":        {payment: psp.Terminal},
	"4053":        {payment: psp.Terminal},
	"4054":        {payment: psp.Terminal},
	"4055":        {payment: psp.Terminal},
	"4056":        {payment: psp.Terminal},
	"4057":        {payment: psp.Terminal},
	"4058":        {payment: psp.Terminal},
	"4059":        {payment: psp.Terminal},
	"4060":        {payment: psp.Terminal},
	"4061":        {payment: psp.Terminal},
	"4062":        {payment: psp.Terminal},
	"4063":        {payment: psp.Terminal},
	"4064":        {payment: psp.Terminal},
	"4065":        {payment: psp.Terminal},
	"4066":        {payment: psp.Terminal},
	"4067":        {payment: psp.Terminal},
	"4070":        {payment: psp.Terminal},
	"4072":        {payment: psp.Terminal},
	"4073":        {payment: psp.Terminal},
	"4075":        {payment: psp.Terminal},
	"4076":        {payment: psp.Terminal},
	"4077":        {payment: psp.Terminal},
	"4078":        {payment: psp.Terminal},
	"4080":        {payment: psp.Terminal},
	"4081":        {payment: psp.Terminal},
	"4092":        {payment: psp.Terminal},
	"4093":        {payment: psp.Terminal},
	"4099":        {payment: psp.Terminal},
	"4202":        {payment: psp.Terminal},
	"5004":        {payment: psp.Terminal},
	"5006":        {payment: psp.Terminal},
	"5007":        {payment: psp.Terminal},
	"5008":        {payment: psp.Terminal},
	codeExpired:   {payment: psp.Terminal},
	"5010":        {payment: psp.Terminal},
	"5011":        {payment: psp.Terminal},
	"5012":        {payment: psp.Terminal},
	"5013":        {payment: psp.Terminal},
	"5014":        {payment: psp.Terminal},
	"6012":        {payment: psp.Terminal},
	"7012":        {payment: psp.Terminal},
	"9020":        {payment: psp.Terminal},
	"9035":        {payment: psp.Terminal},

	// Permanent rejections of a payment token request.
	"6105":          {token: psp.Terminal},
	"6106":          {token: psp.Terminal},
	"6108":          {token: psp.Terminal},
	"6109":          {token: psp.Terminal},
	"9004":          {token: psp.Terminal},
	"9005":          {token: psp.Terminal},
	"9006":          {token: psp.Terminal},
	codeWrongExpiry: {token: psp.Terminal},
	"9009":          {token: psp.Terminal},
	"9010":          {token: psp.Terminal},
	"9012":          {token: psp.Terminal},
	"9013":          {token: psp.Terminal},
	"9014":          {token: psp.Terminal},
	"9057":          {token: psp.Terminal},
	"9058":          {token: psp.Terminal},
	"9059":          {token: psp.Terminal},
	"9060":          {token: psp.Terminal},
	"9078":          {token: psp.Terminal},
	"9080":          {token: psp.Terminal},
	"9088":          {token: psp.Terminal},
	"9089":          {token: psp.Terminal},
	"9090":          {token: psp.Terminal},
	"9091":          {token: psp.Terminal},
	"9092":          {token: psp.Terminal},
	"9093":          {token: psp.Terminal},
	"9094":          {token: psp.Terminal},
	"9095":          {token: psp.Terminal},
	"9100":          {token: psp.Terminal},
	"9101":          {token: psp.Terminal},
	"9102":          {token: psp.Terminal},
	"9103":          {token: psp.Terminal},
	"9104":          {token: psp.Terminal},
	"9105":          {token: psp.Terminal},
	"9106":          {token: psp.Terminal},
	"9107":          {token: psp.Terminal},
	"9108":          {token: psp.Terminal},
	"9109":          {token: psp.Terminal},
	"9110":          {token: psp.Terminal},
	"9202":          {token: psp.Terminal},
	"9901":          {token: psp.Terminal},
	"9902":          {token: psp.Terminal},
	"9903":          {token: psp.Terminal},
	"9904":          {token: psp.Terminal},
	"9905":          {token: psp.Terminal},
	"9906":          {token: psp.Terminal},
	"9907":          {token: psp.Terminal},
	"9908":          {token: psp.Terminal},
	"9909":          {token: psp.Terminal},

	// Rejected before processing, because of our configuration. A retry may succeed.
	"6101": {token: psp.Transient},
	"6102": {token: psp.Transient},
	"6103": {token: psp.Transient},
	"6104": {token: psp.Transient},
	"6107": {token: psp.Transient},
	"9007": {token: psp.Transient},
	"9037": {token: psp.Transient},
	"9038": {token: psp.Transient},
	"9039": {token: psp.Transient},
	"9042": {token: psp.Transient},
	"9900": {token: psp.Transient},

	// The refund or void succeeded, is in progress, or has an unknown outcome.
	resultSuccess: {refund: psp.Succeeded},
	"42":          {refund: psp.Pending},
	"29":          {},
	"50":          {},
	"51":          {},
	"52":          {},
	"53":          {},
	"95":          {},
	"98":          {},
	"99":          {},

	// Permanent rejections of refunds and voids.
	"02":                  {refund: psp.Terminal},
	"10":                  {refund: psp.Terminal},
	"11":                  {refund: psp.Terminal},
	resultStatusInvalid:   {refund: psp.Terminal},
	"15":                  {refund: psp.Terminal},
	resultNoTransaction:   {refund: psp.Terminal},
	"17":                  {refund: psp.Terminal},
	"18":                  {refund: psp.Terminal},
	"21":                  {refund: psp.Terminal},
	"25":                  {refund: psp.Terminal},
	"30":                  {refund: psp.Terminal},
	"39":                  {refund: psp.Terminal},
	"40":                  {refund: psp.Terminal},
	resultRefundForbidden: {refund: psp.Terminal},
	resultAllRefunded:     {refund: psp.Terminal},
	"43":                  {refund: psp.Terminal},
	"44":                  {refund: psp.Terminal},
	"45":                  {refund: psp.Terminal},
	"46":                  {refund: psp.Terminal},
	"47":                  {refund: psp.Terminal},
	"48":                  {refund: psp.Terminal},
	"54":                  {refund: psp.Terminal},
	"97":                  {refund: psp.Terminal},

	// The refund or void was rejected before processing. A retry may succeed.
	"03": {refund: psp.Transient},
	"13": {refund: psp.Transient},
	"14": {refund: psp.Transient},
	"96": {refund: psp.Transient},
}

// statuses maps the status of a refund or void to its outcome.
var statuses = map[string]psp.Verdict{
	"RF":             psp.Succeeded,
	"V":              psp.Succeeded,
	"RP":             psp.Pending,
	"VP":             psp.Pending,
	"REFUND_PENDING": psp.Pending,
	"RFF":            psp.Terminal,
	"RR":             psp.Terminal,
	"RR1":            psp.Terminal,
	"RR2":            psp.Terminal,
	"RR3":            psp.Terminal,
}

// operation is the kind of call that a response belongs to.
type operation int

const (
	charging operation = iota
	asking
	refunding
	askingRefund
)

// classifyCode returns the outcome of a code. A rejected refund query proves nothing, unless it says that the
// payment does not exist.
func classifyCode(op operation, code, description string) psp.ChargeResult {
	result := psp.Response{Code: code, Message: description}.ForCharge()
	known := codes[code]
	switch op {
	case charging:
		result.Verdict = known.token
	case asking:
		result.Verdict = known.payment
	case refunding:
		result.Verdict = known.refund
		result.Spent = result.Verdict == psp.Terminal // its idempotencyID replays the rejection
	case askingRefund:
		if code == resultNoTransaction {
			result.Verdict = psp.NotFound
		}
	}
	return result
}

// failed classifies a call that got no usable response.
func failed(op operation, err error) psp.ChargeResult {
	var unsigned *errUnsigned
	var status statusError
	switch {
	case errors.Is(err, psp.ErrUnsent) && (op == charging || op == refunding):
		return psp.Response{Verdict: psp.Transient, Err: err, Message: "2C2P could not be reached"}.ForCharge()
	case errors.As(err, &unsigned):
		return psp.Response{Code: unsigned.code, Message: unsigned.description, Err: err}.ForCharge()
	case errors.As(err, &status):
		return psp.Response{RetryAfter: status.retryAfter, Err: err}.ForCharge()
	}
	return psp.Response{Err: err}.ForCharge()
}
