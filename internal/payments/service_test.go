package payments_test

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/payments/reconciler"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// stub is the base of the fake providers. It is named alipay, and treats every charge as a direct debit.
type stub struct{ psp.Provider }

func (stub) Name() string { return "alipay" }
func (stub) Numbers(string) psp.Numbers {
	return psp.Numbers{Min: 1, Max: 32, Also: "-", Separator: "-"}
}
func (stub) Policy() psp.Policy                    { return psp.Policy{} }
func (stub) DebitsDirectly(psp.ChargeRequest) bool { return true }

// recorder is a provider that returns the same result for every charge and refund, and records their references.
type recorder struct {
	stub
	result     psp.ChargeResult
	references []string
	mark       psp.Mark
}

func (r *recorder) Charge(_ context.Context, request psp.ChargeRequest) psp.ChargeResult {
	r.references, r.mark = append(r.references, request.Number), request.Mark
	return r.result
}

func (r *recorder) Refund(_ context.Context, request psp.RefundRequest) psp.RefundResult {
	r.references = append(r.references, request.RefundID)
	return r.result.ForRefund()
}

func respond(payments.Movement) (guard.Response, error) {
	return guard.Response{Status: http.StatusCreated}, nil
}

func keyed(key string) guard.Request {
	hash := sha256.Sum256(nil)
	return guard.Request{Scope: "m", Key: key, Path: "p", Hash: hash[:]}
}

var price = money.Money{Amount: 1000, Currency: "CNY"}

func newService(t *testing.T, pool *pgxpool.Pool, limits payments.Config) (*payments.Service, *recorder) {
	t.Helper()
	provider := &recorder{result: psp.ChargeResult{Response: psp.Response{Verdict: psp.Succeeded}, Paid: price}}
	service, err := payments.New(pool, []psp.Provider{provider}, limits, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	return service, provider
}

func chargeOrder(t *testing.T, service *payments.Service, key, orderID string) payments.Result {
	t.Helper()
	result, err := service.ChargeOrder(t.Context(), payments.ChargeRequest{Guard: keyed(key), Provider: "alipay", OrderID: orderID, Money: price}, respond)
	require.NoError(t, err)
	return result
}

func TestANewOrderWhoseNumberIsTaken(t *testing.T) {
	t.Parallel()
	service, provider := newService(t, pgtest.New(t).Pool(t), payments.DefaultConfig())
	chargeOrder(t, service, "k1", "o/1")
	taken := provider.references[0]
	require.Regexp(t, `^o1-[a-z2-7]{6}$`, taken)
	require.Equal(t, guard.Completed, chargeOrder(t, service, "k2", taken).Outcome)
	require.Regexp(t, `^`+taken+`-[a-z2-7]{6}$`, provider.references[1])
}

// Two databases with the same installation ID derive the same references and recognize each other's charge IDs. That
// is what lets a restored database find the payments that it has lost.
func TestReferencesFollowFromTheInstallation(t *testing.T) {
	t.Parallel()
	run := func(installation string) (*recorder, *pgxpool.Pool) {
		pool := pgtest.New(t).Pool(t)
		_, err := pool.Exec(t.Context(), "UPDATE payments.installation SET installation_id = $1", installation)
		require.NoError(t, err)
		require.NoError(t, apikeys.Store(t.Context(), pool, "sk_test_merchant", "m", ""))
		service, provider := newService(t, pool, payments.DefaultConfig())
		chargeOrder(t, service, "k", "o/1")
		_, err = service.RefundOrder(t.Context(), payments.RefundRequest{Guard: keyed("r"), OrderID: "o/1", Amount: 300}, respond)
		require.NoError(t, err)
		require.Len(t, provider.references, 2)
		return provider, pool
	}
	first, _ := run("a")
	again, restored := run("a")
	other, foreign := run("b")
	require.Equal(t, first.references, again.references)
	require.NotEqual(t, first.references[0], other.references[0])
	require.NotEqual(t, first.references[1], other.references[1])
	for pool, want := range map[*pgxpool.Pool]bool{restored: true, foreign: false} {
		var owned bool
		const isOwned = "SELECT payments.find_charge_owner($1, '', 'o/1') <> ''"
		require.NoError(t, pool.QueryRow(t.Context(), isOwned, first.mark.ChargeID).Scan(&owned))
		require.Equal(t, want, owned)
	}
}

// cutOffWitness is a Witness whose check-ins return err.
type cutOffWitness struct{ err error }

func (*cutOffWitness) Note(payments.Receipt)                    {}
func (w *cutOffWitness) CheckInIfOverdue(context.Context) error { return w.err }

func TestReconcilerClaimsNothingBeforeItsServerHasCheckedIn(t *testing.T) {
	t.Parallel()
	db, witness, config := pgtest.New(t), &cutOffWitness{}, payments.DefaultConfig()
	config.Witness = witness
	service, provider := newService(t, db.Pool(t), config)
	provider.result = psp.Response{Verdict: psp.Pending}.ForCharge()
	chargeOrder(t, service, "k", "o1")
	due := payments.Due{Merchant: "m", OrderID: "o1"}
	require.NoError(t, db.Conn(t).QueryRow(t.Context(), "UPDATE payments.movements SET due_at = '2000-01-01' RETURNING movement_id").Scan(&due.MovementID))

	witness.err = context.DeadlineExceeded
	_, taken, err := service.ClaimDue(t.Context(), due)
	require.ErrorIs(t, err, witness.err)
	require.False(t, taken)

	witness.err = nil
	_, taken, err = service.ClaimDue(t.Context(), due)
	require.NoError(t, err)
	require.True(t, taken)
}

func TestRetryAfterPausesOneOperation(t *testing.T) {
	t.Parallel()
	service, provider := newService(t, pgtest.New(t).Pool(t), payments.DefaultConfig())
	chargeOrder(t, service, "k0", "paid")
	provider.result = psp.Response{Verdict: psp.Transient, Code: "rate_limit", RetryAfter: time.Hour}.ForCharge()
	for _, order := range []string{"o1", "o2"} {
		result := chargeOrder(t, service, order, order)
		require.Equal(t, payments.Rejected, result.Outcome)
		require.Equal(t, "rate_limit", result.Code)
		require.Greater(t, result.RetryAfter, time.Minute)
	}
	_, err := service.RefundOrder(t.Context(), payments.RefundRequest{Guard: keyed("r"), OrderID: "paid", RefundID: "r1", Amount: 1}, respond)
	require.NoError(t, err)
	require.Equal(t, []string{"paid", "o1", "r1"}, provider.references)
}

func TestEveryAcceptedLimitWorks(t *testing.T) {
	t.Parallel()
	pool := pgtest.New(t).Pool(t)
	const day = 24 * time.Hour
	for name, limits := range map[string]payments.Policy{
		"ttl-below-lease":  {Lease: time.Minute, Deadline: 30 * time.Second, TTL: 20 * time.Second, EventTTL: time.Second},
		"ttl-below-minute": {Lease: 15 * time.Second, Deadline: 5 * time.Second, TTL: 20 * time.Second},
		"negative":         {Lease: time.Minute, Deadline: 30 * time.Second, TTL: -1, EventTTL: -1},
		"huge":             {Lease: 3 * day, Deadline: 2 * day, TTL: 9000 * day, EventTTL: 9000 * day, Checkout: 9000 * day},
	} {
		service, _ := newService(t, pool, payments.Config{Policy: limits})
		_, err := service.CreateOrder(t.Context(), payments.OrderRequest{Guard: keyed("o" + name), OrderID: name, Money: price}, guard.Response{Status: 201})
		require.NoError(t, err, name)
		require.Equal(t, guard.Completed, chargeOrder(t, service, name, name).Outcome, name)
		effect, err := service.ApplyNotification(t.Context(), "", "alipay", psp.Notification{Event: psp.EventPaid, Key: name, Number: name, Money: price})
		require.NoError(t, err, name)
		require.Equal(t, payments.Applied, effect)
	}
}

func TestACommandLeavesLookupsToTheServers(t *testing.T) {
	t.Parallel()
	pool := pgtest.New(t).Pool(t)
	service, err := payments.NewForCommand(t.Context(), pool, []psp.Provider{new(recorder)}, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	_, err = pool.Exec(t.Context(), "DELETE FROM guard.continuity")
	require.NoError(t, err)
	require.Equal(t, payments.Recovering, chargeOrder(t, service, "k", "o").Outcome)
	_, err = reconciler.New(service, nil, nil, slog.New(slog.DiscardHandler)).Once(t.Context())
	require.NoError(t, err)
	var waiting int
	require.NoError(t, pool.QueryRow(t.Context(), "SELECT waiting FROM payments.recovery_status()").Scan(&waiting))
	require.Equal(t, 1, waiting)
}

func (*recorder) QueryRefund(context.Context, psp.RefundRequest) psp.RefundResult {
	return psp.Response{Verdict: psp.NotFound, Code: "10000"}.ForRefund()
}

// payonce sends what it believes is a refund's first request, but the provider replays a stored error for that
// reference. So there was an earlier request, and the database has lost its record. That request may have moved money,
// so the refund stays in doubt.
func TestAReplayedErrorOfAnUnrecordedRequestIsInDoubt(t *testing.T) {
	t.Parallel()
	service, provider := newService(t, pgtest.New(t).Pool(t), payments.DefaultConfig())
	chargeOrder(t, service, "k", "o")
	provider.result = psp.Response{Verdict: psp.InDoubt, Replayed: true, Spent: true}.ForCharge()
	result, err := service.RefundOrder(t.Context(), payments.RefundRequest{Guard: keyed("r"), OrderID: "o", Amount: 1}, respond)
	require.NoError(t, err)
	require.Equal(t, payments.LeftInDoubt, result.Outcome)
	require.Empty(t, result.Code, "the query's code is not the request's")
}

// pages is a provider whose payment pages can start a bank debit. Every try to close a page is rate-limited, so the
// page's state stays unknown.
type pages struct{ recorder }

func (*pages) Policy() psp.Policy                            { return psp.Policy{BankDebits: true} }
func (*pages) DebitsDirectly(request psp.ChargeRequest) bool { return request.Method == "card" }
func (*pages) Close(context.Context, psp.Trade) psp.CloseResult {
	return psp.Response{Code: "rate_limit", RetryAfter: time.Minute}.ForClose()
}

func TestNoCardIsDebitedBesideAnUncheckedPage(t *testing.T) {
	t.Parallel()
	provider := &pages{recorder{result: psp.Response{Verdict: psp.Pending}.ForCharge()}}
	service, err := payments.New(pgtest.New(t).Pool(t), []psp.Provider{provider}, payments.DefaultConfig(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	for i, try := range []struct {
		method string
		want   guard.Outcome
	}{
		{"page", guard.Completed},
		{"card", payments.ChargeInProgress}, // The close is rate-limited.
		{"card", payments.ChargeInProgress}, // The close is not sent, because of Retry-After.
		{"another page", guard.Completed},
	} {
		request := payments.ChargeRequest{Guard: keyed(strconv.Itoa(i)), Provider: "alipay", OrderID: "o", Money: price, Method: try.method}
		result, err := service.ChargeOrder(t.Context(), request, respond)
		require.NoError(t, err)
		require.Equal(t, try.want, result.Outcome, try.method)
	}
	require.Len(t, provider.references, 2)
}
