//go:build slow

package unguarded_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/demo/unguarded"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// provider is a fake provider that records each request. On a charge, it also checks that the order has already been
// stored as "processing".
type provider struct {
	psp.Provider
	t       *testing.T
	owner   *pgxpool.Pool
	verdict psp.Verdict
	charged []psp.ChargeRequest
	asked   []psp.Trade
}

func (p *provider) Name() string                     { return "alipay" }
func (p *provider) Validate(psp.ChargeRequest) error { return nil }

func (p *provider) Charge(ctx context.Context, request psp.ChargeRequest) psp.ChargeResult {
	require.NoError(p.t, ctx.Err())
	require.Equal(p.t, "processing", p.status(ctx, request.Number))
	p.charged = append(p.charged, request)
	return psp.Response{Verdict: p.verdict, TradeNo: "trade-1"}.ForCharge()
}

func (p *provider) Query(_ context.Context, trade psp.Trade) psp.ChargeResult {
	p.asked = append(p.asked, trade)
	return psp.Response{Verdict: psp.Succeeded, TradeNo: "trade-1"}.ForCharge()
}

func (p *provider) status(ctx context.Context, orderID string) (status string) {
	err := p.owner.QueryRow(ctx, "SELECT status FROM unguarded.orders WHERE order_id = $1", orderID).Scan(&status)
	require.NoError(p.t, err)
	return status
}

func setup(t *testing.T) (*provider, http.Handler) {
	t.Helper()
	p, pool := open(t)
	return p, unguarded.New(pool, p)
}

func open(t *testing.T) (*provider, *pgxpool.Pool) {
	t.Helper()
	db := pgtest.New(t)
	owner, err := pgxpool.New(t.Context(), db.URL)
	require.NoError(t, err)
	t.Cleanup(owner.Close)
	require.NoError(t, unguarded.Install(t.Context(), owner))
	require.NoError(t, unguarded.Install(t.Context(), owner), "twice is harmless")
	pool, err := postgres.Open(t.Context(), db.AppURL, unguarded.Statements()...)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return &provider{t: t, owner: owner, verdict: psp.Succeeded}, pool
}

const body = `{"order_id":"cart-1","provider":"alipay","amount":1000,"currency":"CNY"}`

func post(ctx context.Context, handler http.Handler, body string) *httptest.ResponseRecorder {
	answer := httptest.NewRecorder()
	handler.ServeHTTP(answer, httptest.NewRequestWithContext(ctx, http.MethodPost, "/v1/charges", strings.NewReader(body)))
	return answer
}

// This is the failure that the handler exists to show: it stores the order
// before and after the charge, and yet a retry charges again.
func TestARetryChargesTwice(t *testing.T) {
	t.Parallel()
	p, handler := setup(t)
	for range 2 {
		answer := post(t.Context(), handler, body)
		require.Equal(t, http.StatusCreated, answer.Code, answer.Body.String())
		var told struct {
			OrderID string `json:"order_id"`
			TradeNo string `json:"trade_no"`
		}
		require.NoError(t, json.Unmarshal(answer.Body.Bytes(), &told))
		require.Equal(t, "succeeded", p.status(t.Context(), told.OrderID))
		require.Equal(t, "trade-1", told.TradeNo)
	}
	require.Len(t, p.charged, 2)
	require.NotEqual(t, p.charged[0].Number, p.charged[1].Number)
}

func TestEveryVerdictIsStoredAndAnswered(t *testing.T) {
	t.Parallel()
	p, handler := setup(t)
	for verdict, status := range map[psp.Verdict]int{
		psp.Pending:   http.StatusCreated,
		psp.Terminal:  http.StatusPaymentRequired,
		psp.InDoubt:   http.StatusGatewayTimeout,
		psp.Transient: http.StatusBadGateway,
	} {
		p.verdict = verdict
		require.Equal(t, status, post(t.Context(), handler, body).Code)
		require.Equal(t, verdict.String(), p.status(t.Context(), p.charged[len(p.charged)-1].Number))
	}
}

func TestWhatIsNotAChargeIsRejected(t *testing.T) {
	t.Parallel()
	p, handler := setup(t)
	for _, refused := range []string{
		"",
		`{"provider":"paypal","amount":1,"currency":"CNY"}`,
		`{"provider":"alipay","amount":0,"currency":"CNY"}`,
		`{"provider":"alipay","amount":1,"currency":"cny"}`,
	} {
		require.Equal(t, http.StatusBadRequest, post(t.Context(), handler, refused).Code, refused)
	}
	require.Empty(t, p.charged)
}
