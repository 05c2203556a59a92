package payments

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	importChargeSQL = `SELECT payments.import_charge(p_merchant => $1::text, p_order_id => $2::text,
       p_charge_id => $3::text, p_amount => $4::bigint, p_currency => $5::text, p_evidence => $6::jsonb,
       p_refunds => $7::jsonb, p_unpaid => $8::boolean, p_checkout => nullif($9::interval, '0'))`
	hasOtherMerchantSQL = `SELECT payments.has_other_merchant(p_except => $1::text)`
)

// ImportRequest names a charge that another system made.
type ImportRequest struct {
	Merchant, OrderID, Provider string
	// Number is the merchant reference, or the ID of a Stripe PaymentIntent.
	Number string
	Money  money.Money
	// Status is "unpaid" if the charge need not be paid. Otherwise it is "paid" or empty.
	Status string
	// Refunds are the references of the charge's refunds. They are used only if the provider cannot list them.
	Refunds []string
}

// ImportError is the reason why a charge cannot be imported.
type ImportError string

func (e ImportError) Error() string { return string(e) }

// NoReportError means that the provider did not say what has become of a charge or refund. A retry may succeed.
type NoReportError struct{ psp.Response }

func (e NoReportError) Error() string {
	return fmt.Sprint("the provider gave no status: ", cmp.Or[any](e.Err, e.Code))
}

// importErrors explains the outcomes of payments.import_charge.
var importErrors = map[string]ImportError{
	"marked":         "this charge was made by payonce, in this installation or another",
	"not_paid":       "the provider has no payment under this number: correct the number, or give the status unpaid",
	"number_taken":   "this number belongs to another order",
	"order_mismatch": "the order exists with another amount or currency",
	"order_taken":    "the order ID belongs to another merchant",
}

// unknownChargeCodes come from Stripe and WeChat Pay, which know every charge that can be paid. Alipay and 2C2P know
// one only once the buyer has acted on it.
var unknownChargeCodes = []string{"resource_missing", "ORDER_NOT_EXIST", "ORDERNOTEXIST"}

// ImportCharge asks the provider about a charge that another system made, and stores it. Repeating it is harmless. A
// *psp.FieldError, an ImportError or a NoReportError means that nothing was stored.
func (s *Service) ImportCharge(ctx context.Context, r ImportRequest) error {
	m := Movement{
		Kind: Charge, Merchant: r.Merchant, Account: s.AccountOf(r.Merchant), OrderID: r.OrderID, Provider: r.Provider,
		Number: r.Number, Money: r.Money, CreatedAt: clock.Now(), // The charge may be new, so its page has not expired.
	}
	provider, isConfigured := s.Provider(m.Account, m.Provider)
	if !isConfigured {
		return &psp.FieldError{Field: "provider", Problem: "must be one of " + strings.Join(s.ProvidersOf(m.Account), ", ")}
	} else if r.Status != "" && r.Status != "paid" && r.Status != "unpaid" {
		return &psp.FieldError{Field: "status", Problem: "must be paid or unpaid"}
	} else if provider.Numbers("").Max == 0 { // Stripe has no references.
		if m.Number, m.TradeNo = "", r.Number; !strings.HasPrefix(r.Number, "pi_") {
			return &psp.FieldError{Field: "number", Problem: "must be the ID of a PaymentIntent, which starts with pi_"}
		}
	}
	installation, err := s.InstallationID(ctx)
	if err != nil {
		return err
	}
	m.ID = NewChargeID(installation, s.account(m.Account).NumberPrefix, m.Merchant, m.OrderID, r.Number)

	s.AwaitTurn(ctx, m.Account, m.Provider)
	bounded, cancel := context.WithTimeout(ctx, s.config.Deadline)
	defer cancel()
	found, refunds := s.queryStatus(bounded, m), []importedRefund{}
	switch reported := cmp.Or(found.charge.Paid, found.charge.Asked, m.Money); {
	case slices.Contains(unknownChargeCodes, found.Code):
		return ImportError("the provider has no charge under this number")
	case !found.Verdict.IsConclusive():
		return NoReportError{found.Response}
	case reported != m.Money:
		return ImportError(fmt.Sprintf("the provider reports another amount or currency: %s, which is the amount %d in %s",
			reported, reported.Amount, reported.Currency))
	case found.Verdict == psp.Succeeded:
		m.TradeNo = found.TradeNo
		if refunds, err = s.findOldRefunds(bounded, m, r.Refunds); err != nil {
			return err
		}
	}
	e := found.evidence(m)
	e.Provider, e.Account, e.Number, e.Unused = m.Provider, m.Account, text(m.Number), false
	encoded, errEvidence := e.encode()
	listed, errRefunds := json.Marshal(refunds)
	var outcome string
	if err = cmp.Or(errEvidence, errRefunds); err == nil {
		err = s.settling.QueryRow(ctx, importChargeSQL, m.Merchant, m.OrderID, m.ID, m.Money.Amount, m.Money.Currency,
			encoded, string(listed), r.Status == "unpaid", s.config.Checkout).Scan(&outcome)
	}
	if err != nil {
		return fmt.Errorf("store the charge: %w", err)
	} else if outcome != "imported" {
		return cmp.Or(importErrors[outcome], ImportError(outcome))
	}
	s.config.OnEvent()
	return nil
}

// importedRefund is an element of the parameter p_refunds.
type importedRefund struct {
	evidence

	Event psp.Event `json:"event"`
}

// findOldRefunds reads a payment's refunds from the provider's list or, if there is none, by their references.
func (s *Service) findOldRefunds(ctx context.Context, charge Movement, references []string) ([]importedRefund, error) {
	refunds := []importedRefund{}
	if lister, ok := s.FindRefundLister(charge.Account, charge.Provider); ok {
		s.AwaitTurn(ctx, charge.Account, charge.Provider)
		listed, err := lister.ListRefunds(ctx, charge.Trade())
		if err != nil {
			return nil, NoReportError{psp.Response{Err: err}}
		}
		for _, n := range listed {
			refunds = append(refunds, importedRefund{Event: n.Event, evidence: evidence{
				Source: "webhook", Conclusive: true, RefundNumber: text(n.RefundID), RefundTradeNo: text(n.RefundTradeNo),
				RefundAmount: n.Refunded.Amount, RefundedTotal: n.RefundedTotal.Amount, Code: text(n.Code),
				ReturnedAt: n.ReturnedAt,
			}})
		}
		return refunds, nil
	}
	for _, reference := range references {
		s.AwaitTurn(ctx, charge.Account, charge.Provider)
		m := charge
		m.Kind, m.Number, m.TradeNo, m.Money.Amount, m.Parent = Refund, reference, "", 0, &charge
		found := s.queryStatus(ctx, m)
		event, exists := found.Verdict.RefundEvent()
		if !found.Verdict.IsConclusive() {
			return nil, NoReportError{found.Response}
		} else if !exists {
			return nil, ImportError(fmt.Sprintf("the provider has no refund %.70q of this payment", reference))
		}
		e := found.evidence(m)
		if e.RefundNumber = text(reference); e.Undelivered {
			event = psp.EventRefundUndelivered
		}
		if found.TradeNo == charge.TradeNo { // Alipay gives a refund no ID of its own.
			e.RefundTradeNo = ""
		}
		refunds = append(refunds, importedRefund{*e, event})
	}
	return refunds, nil
}

// SharesAccount reports whether another merchant may have payments on this merchant's provider accounts.
func (s *Service) SharesAccount(ctx context.Context, merchant string) (shares bool, err error) {
	if account := s.AccountOf(merchant); account != "" || !s.MayCharge(merchant) {
		return account == "" || s.account(account).IsShared, nil
	}
	err = s.db.QueryRow(ctx, hasOtherMerchantSQL, merchant).Scan(&shares)
	return shares, err
}
