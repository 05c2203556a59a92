package payments_test

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// silent is a provider that never reports a charge's result. Its first Charge call blocks until a lease extension is
// in flight.
type silent struct {
	stub
	extending chan struct{}
}

func (s silent) Charge(context.Context, psp.ChargeRequest) psp.ChargeResult {
	<-s.extending
	return psp.Response{Verdict: psp.InDoubt}.ForCharge()
}

func (silent) Query(context.Context, psp.Trade) psp.ChargeResult {
	return psp.Response{
		Verdict: psp.InDoubt,
	}.ForCharge()
}

// FF-35: a request leaves its charge in doubt while a call that extends its lease is still on its way to the database.
// The late extension must not block the key again: a retry must be able to query the provider immediately.
func TestRetryOfAChargeInDoubtDoesNotWaitForTheLease(t *testing.T) {
	t.Parallel()
	slow := pgtest.Overtake("guard.extend", "payments.finish_attempt")
	limits := payments.DefaultConfig()
	limits.Deadline, limits.Lease = 100*time.Millisecond, 10100*time.Millisecond
	service, err := payments.New(slow.Pool(t, pgtest.New(t)), []psp.Provider{silent{extending: slow.Waiting}}, limits,
		slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	hash := sha256.Sum256(nil)
	request := payments.ChargeRequest{
		Guard:    guard.Request{Scope: "m", Key: "k", Path: "POST /v1/charges", Hash: hash[:]},
		Provider: "alipay", OrderID: "o1", Money: money.Money{Amount: 1, Currency: "CNY"}, Subject: "s", Method: "qr",
	}
	for range 2 {
		result, err := service.ChargeOrder(t.Context(), request, nil)
		require.NoError(t, err)
		require.Equal(t, payments.LeftInDoubt, result.Outcome)
	}
}
