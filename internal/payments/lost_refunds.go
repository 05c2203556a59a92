package payments

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/timeouts"
)

const planRetryLookupSQL = `SELECT payments.plan_retry_lookup(p_merchant => $1::text, p_order_id => $2::text, p_refund_id => $3::text, p_prefix => $4::text)`

// These are the values of start_refund's parameter p_listed. listApplied means that every refund in the provider's
// list for the payment is recorded. noList means that the provider cannot list refunds.
const (
	listApplied = "applied"
	noList      = "no_list"
)

// applyListedRefunds records the refunds that the provider lists for a payment. It runs before a new refund if the
// database may have lost earlier ones. The result is passed to start_refund as p_listed.
//
// The result is "" if the list may be incomplete, for example because the request for a lost refund may still be on
// its way to the provider. inFlight is how much longer such a request can take to arrive.
func (s *Service) applyListedRefunds(ctx context.Context, request RefundRequest, charge Movement, inFlight time.Duration) (listed string, err error) {
	ctx = context.WithoutCancel(ctx)
	bounded, cancel := context.WithTimeout(ctx, min(timeouts.Scale(checkTime), s.config.Deadline))
	defer cancel()
	lister, ok := s.FindRefundLister(charge.Account, charge.Provider)
	if !ok {
		refunds, responded, err := s.findLostRetries(bounded, request, charge)
		if err != nil || !responded {
			return "", err
		}
		if len(refunds) == 0 {
			return noList, nil
		}
		return s.applyRefunds(ctx, charge, refunds, noList)
	}
	refunds, err := lister.ListRefunds(bounded, charge.Trade())
	if err != nil {
		s.log.WarnContext(ctx, "refund not started: could not list the payment's refunds", "provider", charge.Provider, "order_id", charge.OrderID, "error", err)
		return "", nil
	}
	if inFlight <= 0 {
		listed = listApplied
	}
	return s.applyRefunds(ctx, charge, refunds, listed)
}

// applyRefunds records the given refunds. If all were recorded, it returns the argument "listed" unchanged. Otherwise
// it returns "".
func (s *Service) applyRefunds(ctx context.Context, charge Movement, refunds []psp.Notification, listed string) (string, error) {
	effect, err := s.ApplyNotification(ctx, charge.Account, charge.Provider, psp.Notification{Event: psp.EventOther, More: refunds})
	if err != nil || !effect.Acknowledged() {
		return "", err
	}
	return listed, nil
}

// findLostRetries asks the provider whether the requested refund has later attempts that the database has lost. It is
// for providers that cannot list refunds.
//
// The search continues past a failed attempt. Suppose that attempt 2 failed and attempt 3 succeeded. Stopping at
// attempt 2 would tell the client that the refund failed (402), although the buyer has the money.
func (s *Service) findLostRetries(ctx context.Context, request RefundRequest, charge Movement) (refunds []psp.Notification, responded bool, err error) {
	if request.RefundID == "" { // A retry names its refund.
		return nil, true, nil
	}
	var attempts [][]string
	err = s.db.QueryRow(ctx, planRetryLookupSQL, charge.Merchant, charge.OrderID, request.RefundID, s.account(charge.Account).NumberPrefix).Scan(&attempts)
	if err != nil {
		return nil, false, fmt.Errorf("list the references of refund %s: %w", request.RefundID, err)
	}
	refund := Movement{
		ID: request.RefundID, Kind: Refund, Merchant: charge.Merchant, OrderID: charge.OrderID, ChargeID: charge.ID,
		Provider: charge.Provider, Account: charge.Account, Money: charge.Money, Parent: &charge,
	}
	refund.Money.Amount = request.Amount
	refunds, responded = SearchAttempts(ctx, refund, attempts, s.QueryRefund)
	return refunds, responded, nil
}

// SearchAttempts queries the provider for the attempts of a refund, in order. It returns the refunds that the provider
// reports, and whether the provider responded.
//
// If an attempt's row was lost, its exact reference may be unknown. So attempts[i] lists every reference that attempt
// i may have used. If refund.Number is set, that reference is queried first.
func SearchAttempts(
	ctx context.Context, refund Movement, attempts [][]string, query func(context.Context, Movement) psp.RefundResult,
) (refunds []psp.Notification, responded bool) {
	m, charge := refund, refund.Parent
	m.TradeNo = ""
	// A refund gets a new attempt only after the previous attempt's reference is spent, which means that the provider
	// no longer accepts it. So the search can end at the first reference that is not spent.
	//
	// Assume that the stored attempt's reference (refund.Number) is spent: a status query may not show that it is.
	spent := refund.Number != ""
	if spent {
		attempts = append([][]string{{refund.Number}}, attempts...)
	}
	for _, references := range attempts {
		for _, m.Number = range slices.Compact(references) {
			found := query(ctx, m)
			if !found.Verdict.IsConclusive() {
				return refunds, found.TradeNo != "" // A refund of another amount has this reference; asking again would not change that.
			}
			if event, exists := found.Verdict.RefundEvent(); exists {
				refunds = append(refunds, psp.Notification{
					Event: event, Key: "webhook:" + m.Provider + ":" + charge.Number + ":" + m.Number + ":" + string(event), Code: found.Code,
					Number: charge.Number, Mark: charge.Trade().Mark, RefundID: m.Number, RefundTradeNo: found.TradeNo, Refunded: m.Money,
				})
			}
			if found.Verdict == psp.Succeeded || found.Verdict == psp.Pending {
				return refunds, true
			}
			spent = spent || found.Spent
		}
		if !spent {
			break
		}
		spent = false
	}
	return refunds, true
}
