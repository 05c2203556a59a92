package payments

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/telemetry/metrics"
)

// maxListInterval is the longest Retry-After that a client gets while a lost refund request may still be in flight. It
// is short, because the provider may list that refund at any moment.
const maxListInterval = 30 * time.Second

// RefundRequest is a client's request for a refund, validated.
type RefundRequest struct {
	Guard   guard.Request
	OrderID string
	// RefundID is the client's ID of the refund; if empty, one is derived.
	RefundID string
	// Amount is in minor units of the order's currency.
	Amount   int64
	Reason   string
	Metadata map[string]string
	// PaysDebt means that a new refund pays what the buyer is owed first, as one without a RefundID does. Otherwise
	// its amount is owed in addition.
	PaysDebt bool
	// Seen, if set, is the version that the order must still have. Otherwise the outcome is "changed".
	Seen string
}

// RefundOrder claims the key and, when it is claimed, refunds the order. As with ChargeOrder, an error means that the database failed.
func (s *Service) RefundOrder(ctx context.Context, request RefundRequest, respond Respond) (Result, error) {
	result, err := s.lookUpFirst(ctx, request.Guard.Scope, request.OrderID, money.Money{}, func() (Result, error) {
		return s.refundOnce(ctx, request, respond)
	})
	if result.Outcome == listFirst {
		result = Result{Outcome: Recovering, RetryAfter: min(max(result.RetryAfter, LookupTime), maxListInterval)}
	}
	return result, err
}

func (s *Service) refundOnce(ctx context.Context, request RefundRequest, respond Respond) (Result, error) {
	accounts, err := s.describeAccounts(request.Guard.Scope)
	if err != nil {
		return Result{}, err
	}
	params := startRefundParams{
		Merchant: request.Guard.Scope, Key: request.Guard.Key, Path: request.Guard.Path, Hash: request.Guard.Hash,
		OrderID: request.OrderID, RefundID: request.RefundID, Token: rand.Text(), Amount: request.Amount, Accounts: accounts,
		Metadata: encodeStrings(request.Metadata), Lease: s.config.Lease, TTL: s.config.TTL,
		Reason: request.Reason, Gaps: s.accounts.Load().refundGaps, Waits: s.accounts.Load().lostRefundWaits,
		PaysDebt: request.PaysDebt, Seen: request.Seen,
	}
	for waited, listed := false, false; ; {
		claimedAt := clock.Now()
		claim := claimant{Merchant: params.Merchant, Key: params.Key, OrderID: params.OrderID, Token: params.Token}
		row, busy, err := s.begin(ctx, claim, func(ctx context.Context, db guard.DB, again bool) pgx.Row {
			params.Again = again
			return db.QueryRow(ctx, startRefund.SQL, startRefund.Args(params)...)
		})
		if busy || err != nil {
			return s.busyOr(ctx, err, request.Guard.Scope, "begin a refund of order "+request.OrderID)
		}
		started := row.result()
		if started.Outcome == waitFirst {
			// A request waits only once. If that was not enough, another refund went first, and the client must retry.
			if waited || clock.Sleep(ctx, started.RetryAfter) != nil {
				return Result{Outcome: RefundInProgress, RetryAfter: started.RetryAfter}, nil //nolint:nilerr // The client has left, and nothing was started.
			}
			waited = true
			continue
		}
		if started.Outcome == listFirst {
			if listed {
				return started, nil
			}
			// Call start_refund again even if the provider's list is incomplete. The list may have included this same
			// refund, which start_refund then takes over.
			if params.Listed, err = s.applyListedRefunds(ctx, request, started.Movement, started.RetryAfter); err != nil {
				return Result{}, err
			}
			listed = true
			continue
		}
		if started.Outcome != queryFirst {
			result := s.runClaim(ctx, metrics.Refund, row, attempt{
				movement: started.Movement, respond: respond, claimedAt: claimedAt,
				send: func(ctx context.Context) report { return s.sendRefund(ctx, started.Movement, request.Reason) },
			}, request.Guard)
			return result, result.err
		}
		found, earlier, err := s.checkFirst(ctx, started)
		if err != nil {
			return Result{}, err
		}
		if !found.Verdict.IsConclusive() && !found.refund.Unnamed { // Only a resend settles an unnamed refund.
			// Return RefundInProgress, because this request has started nothing. LeftInDoubt would tell the client that
			// the reconciler will finish its refund.
			return Result{Outcome: RefundInProgress, Movement: earlier, RetryAfter: max(time.Second, found.RetryAfter)}, nil
		}
		params.Queried = earlier.attemptID
	}
}

// describeAccounts returns the value for start_refund's parameter p_accounts. It describes the provider accounts that a
// payment of this merchant may have used.
func (s *Service) describeAccounts(merchant string) (string, error) {
	type rules struct {
		Prefix string `json:"prefix"`
	}
	described := map[string]rules{}
	for _, name := range []string{"", s.AccountOf(merchant)} {
		described[name] = rules{s.account(name).NumberPrefix}
	}
	encoded, err := json.Marshal(described)
	if err != nil {
		return "", fmt.Errorf("describe the provider accounts: %w", err)
	}
	return string(encoded), nil
}
