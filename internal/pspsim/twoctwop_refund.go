package pspsim

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// twoctwopRefund is a refund as 2C2P lists it.
type twoctwopRefund struct {
	refund
	own    twoctwopOwn
	status string
}

// The statuses of a refund (2C2P's page response-code-payment-maintenance-status-code).
const (
	twoctwopRefundPending = "RP"
	twoctwopRefunded      = "RF"
	twoctwopRefundFailed  = "RFF"
)

// twoctwopRefundTime is how long an asynchronous refund takes. Refunds of wallet, transfer
// and QR code payments are asynchronous (2C2P's page payment-maintenance-refund).
const twoctwopRefundTime = 500 * time.Millisecond

// twoctwopActionAmount matches an actionAmount, whose format 2C2P calls "N 13". It has two decimals, even if the
// currency has none (developer.2c2p.com/docs/payment-maintenance-refund). The simulator also accepts three decimals,
// because that page does not cover currencies that have three.
var twoctwopActionAmount = regexp.MustCompile(`^[0-9]{1,10}\.[0-9]{2,3}$`)

// twoctwopMaxNotifyURL is the length limit of a refund's notifyURL (2C2P's page api-parameters-2).
const twoctwopMaxNotifyURL = 250

// twoctwopRetryVersion is the first version of the payment maintenance API whose requests have an idempotencyID. The
// documentation of earlier versions has no such field.
const twoctwopRetryVersion = 4.3

// maintained executes a "payment maintenance" request, which refunds, voids or queries a payment. The result codes are
// listed on 2C2P's page reference-codes-payment-action-result-code.
func (a *twoctwopAPI) maintained(action twoctwopAction) answer {
	t := a.byNumber[tradeKey{twoctwopName, action.InvoiceNo}]
	refuse := func(code, description string) answer { return a.result(action, code, description)() }
	switch {
	case action.Version == "" || action.ActionAmount == "":
		return refuse("10", "Missing Compulsory Values")
	case action.MerchantID != a.options.Keys.TwoCTwoPMerchantID:
		return refuse("14", "Invalid merchant ID.")
	case action.InvoiceNo == "":
		return refuse("15", "Invalid invoice number.")
	case t == nil:
		return refuse("16", "Requested transaction doesn't exist.")
	}
	if version, err := strconv.ParseFloat(action.Version, 64); err != nil || version < twoctwopRetryVersion {
		action.IdempotencyID = ""
	}
	amount, err := twoctwopAmount(action.ActionAmount, t.currency)
	wrong := err != nil || !twoctwopActionAmount.MatchString(action.ActionAmount)
	// In a void or an inquiry, actionAmount must equal the payment's amount (2C2P's page
	// payment-maintenance-refund-status-inquiry).
	if wrong || (action.ProcessType != twoctwopRefunding && amount.Amount != t.amount) {
		return refuse("18", "Invalid Action Amount.")
	}
	switch action.ProcessType {
	case twoctwopVoid:
		return a.void(t, action)
	case twoctwopRefunding:
		return a.refund(t, action, amount.Amount)
	case twoctwopRefundStatus:
		return a.sealed(action, a.told(t, a.records(t)))
	default:
		return a.sealed(action, a.told(t, nil))
	}
}

// status returns a transaction's status code (2C2P's page response-code-payment-maintenance-status-code).
func (a *twoctwopAPI) status(t *trade) string {
	invoice := a.invoices[t]
	switch {
	case a.outcome(t) == twoctwopExpired:
		return "EX"
	case invoice.voided || t.status == closed:
		return "V"
	case t.status == waiting:
		return "AP"
	}
	switch invoice.told {
	case twoctwopPaidMore:
		return "AM"
	case twoctwopPaidLess:
		return "AL"
	case twoctwopPaidLate:
		return "AE"
	}
	if a.options.Unsettled {
		return "A"
	}
	return "S"
}

func (a *twoctwopAPI) told(t *trade, refunds *twoctwopRefundList) twoctwopResult {
	return twoctwopResult{
		RespCode: "00", RespDesc: "Success", Amount: twoctwopTwoDecimals(t.amount, t.currency), Status: a.status(t),
		ApprovalCode: inventedNumber(t.tradeNo)[10:16], ReferenceNo: t.tradeNo,
		TransactionDateTime: twoctwopTime(orCreated(t, t.paidAt)), MaskedPan: "411111XXXXXX1111", ECI: "05", Refunds: refunds,
		PaymentScheme: "VI", ProcessBy: "VI",
	}
}

// twoctwopTwoDecimals writes an amount with at least two decimals.
func twoctwopTwoDecimals(amount int64, currency string) string {
	text := twoctwopAmountText(amount, currency)
	if !strings.Contains(text, ".") {
		text += ".00"
	}
	return text
}

// records lists the refunds of a transaction, oldest first. A void is not listed.
func (a *twoctwopAPI) records(t *trade) *twoctwopRefundList {
	list := &twoctwopRefundList{}
	if a.invoices[t].voided {
		return list
	}
	for _, made := range a.allRefunds(t) {
		// A refund that was made in 2C2P's dashboard may have no entry in refunds, and then counts as completed.
		listed := cmp.Or(a.invoices[t].refunds[made.ownNumber], &twoctwopRefund{status: twoctwopRefunded})
		if a.rules.Load().UnnamedRefunds {
			listed = &twoctwopRefund{status: listed.status}
		}
		list.Refund = append(list.Refund, twoctwopRefundRecord{
			Amount: twoctwopTwoDecimals(made.amount, t.currency), Status: listed.status, ReferenceNo: made.ownNumber,
			DateTime: twoctwopTime(made.at), UserDefined1: listed.own.UserDefined1, UserDefined2: listed.own.UserDefined2,
			UserDefined3: listed.own.UserDefined3, UserDefined4: listed.own.UserDefined4, UserDefined5: listed.own.UserDefined5,
		})
	}
	return list
}

// void reverses a payment that is not settled yet, or cancels an unpaid one.
func (a *twoctwopAPI) void(t *trade, action twoctwopAction) answer {
	refuse := func(code, description string) answer { return a.result(action, code, description)() }
	invoice := a.invoices[t]
	a.givenUp(t)
	switch {
	case t.status == closed || invoice.voided:
		return refuse("29", "Transaction is already voided.")
	case t.status == waiting:
		a.turnAway(t)
	case !a.options.Unsettled:
		return refuse("39", "Transaction is already settled.")
	default:
		a.giveBack(t, refund{ownNumber: a.nextNumber(), amount: t.amount})
		invoice.voided = true
	}
	return a.sealed(action, a.told(t, nil))
}

// refund refunds a settled payment. A request that repeats an idempotencyID gets the first
// response again.
func (a *twoctwopAPI) refund(t *trade, action twoctwopAction, amount int64) answer {
	refuse := func(code, description string) answer { return a.result(action, code, description)() }
	invoice := a.invoices[t]
	for _, before := range a.allRefunds(t) {
		switch {
		case action.IdempotencyID == "" || before.number != action.IdempotencyID:
			continue
		case before.amount != amount:
			return refuse("11", "Request validation failed.")
		case invoice.refunds[before.ownNumber].status == twoctwopRefundPending:
			return refuse("51", "The request with this idempotency ID is still pending.")
		}
		return a.refundTold(t, action, invoice.refunds[before.ownNumber])
	}
	refuse = func(code, description string) answer { return a.reject(action, code, description) }
	switch {
	case t.status != paid || invoice.voided || a.options.Unsettled:
		return refuse("12", "Transaction status is not valid to perform your action.")
	case amount < 1:
		return refuse("18", "Invalid Action Amount.")
	case len(action.NotifyURL) > twoctwopMaxNotifyURL:
		return refuse("11", "Request validation failed.")
	case t.refunded() == t.amount:
		return refuse("49", "Transaction is already fully refunded.")
	case t.refunded()+amount > t.amount:
		return refuse("40", "Refund amount is more than transaction amount.")
	}
	made := &twoctwopRefund{own: action.twoctwopOwn, status: twoctwopRefunded}
	made.refund = a.giveBack(t, refund{
		number: action.IdempotencyID, ownNumber: a.nextNumber(), amount: amount, notifyURL: action.NotifyURL,
	})
	if invoice.refunds == nil {
		invoice.refunds = map[string]*twoctwopRefund{}
	}
	invoice.refunds[made.ownNumber] = made
	switch {
	case action.hold:
		made.status = twoctwopRefundPending
	case t.method != "" && t.method != "CC":
		made.status = twoctwopRefundPending
		a.after(twoctwopRefundTime, func() { a.endRefund(t, made, twoctwopRefunded) })
	}
	return a.refundTold(t, action, made)
}

// reject rejects a refund request, and keeps the response for a request that repeats its idempotencyID. The caller
// holds the simulator's lock.
func (a *twoctwopAPI) reject(action twoctwopAction, code, description string) answer {
	if action.IdempotencyID != "" {
		a.rejected[[2]string{action.InvoiceNo, action.IdempotencyID}] = twoctwopRejection{code, description}
	}
	return a.result(action, code, description)()
}

func (a *twoctwopAPI) refundTold(t *trade, action twoctwopAction, made *twoctwopRefund) answer {
	told := a.told(t, nil)
	told.Amount, told.RefundReferenceNo, told.Status = twoctwopTwoDecimals(made.amount, t.currency), made.ownNumber, made.status
	if made.status == twoctwopRefundPending && a.rules.Load().UnnamedRefunds {
		told.RespCode, told.RespDesc = "42", "Refund pending."
	}
	return a.sealed(action, told)
}

// allRefunds returns a trade's refunds, including the failed ones, oldest first.
func (a *twoctwopAPI) allRefunds(t *trade) []refund {
	all := slices.Concat(t.refunds, a.invoices[t].failed)
	slices.SortFunc(all, func(a, b refund) int { return strings.Compare(a.ownNumber, b.ownNumber) })
	return all
}

func (a *twoctwopAPI) endNewestRefund(t *trade, status string) bool {
	for _, r := range slices.Backward(t.refunds) {
		if made := a.invoices[t].refunds[r.ownNumber]; made != nil && a.endRefund(t, made, status) {
			return true
		}
	}
	return false
}

// endRefund ends a pending refund. If the refund fails, its amount becomes refundable again.
func (a *twoctwopAPI) endRefund(t *trade, made *twoctwopRefund, status string) bool {
	if made.status != twoctwopRefundPending {
		return false
	}
	made.status = status
	if status == twoctwopRefundFailed {
		a.invoices[t].failed = append(a.invoices[t].failed, made.refund)
		t.refunds = slices.DeleteFunc(t.refunds, func(r refund) bool { return r.ownNumber == made.ownNumber })
		var total int64
		for n := range t.refunds {
			total += t.refunds[n].amount
			t.refunds[n].total = total
		}
		a.record(t, "refund_failed", made.amount, clock.Now())
	}
	if made.own.UserDefined1 != "" || made.notifyURL != "" { // a dashboard refund has no webhook
		a.announce(t, event{kind: eventRefundTold, refund: made.refund})
	}
	return true
}

func (a *twoctwopAPI) refundInDashboard(t *trade, amount int64, pending bool) bool {
	if amount > t.amount-t.refunded() {
		return false
	}
	made := a.giveBack(t, refund{ownNumber: a.nextNumber(), amount: amount})
	if invoice := a.invoices[t]; pending {
		if invoice.refunds == nil {
			invoice.refunds = map[string]*twoctwopRefund{}
		}
		invoice.refunds[made.ownNumber] = &twoctwopRefund{refund: made, status: twoctwopRefundPending}
	}
	return true
}
