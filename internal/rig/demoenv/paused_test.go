//go:build slow

package demoenv_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

// A server is paused while its SQL call to claim a key is running. By the time it resumes, the lease has long expired
// and the buyer has paid by another method. The server must then not send its charge.
func TestServerThatIsPausedWhileItClaimsChargesNobody(t *testing.T) {
	t.Parallel()
	simulator, db, binary := servertest.StartSimulator(t, nowhere), pgtest.New(t), servertest.Build(t)
	db.WaitForLocks(t)
	owner := db.Conn(t)
	require.NoError(t, apikeys.Store(t.Context(), owner, "sk_test", "merchant", ""))
	options := demoenv.ServerOptions{
		Binary:      binary,
		Args:        []string{"serve", "--number-prefix", "none", "--lease", "11s", "--provider-deadline", "1s"},
		Environment: append(simulator.Environment(nowhere), "PAYONCE_DATABASE_URL="+db.AppURL),
	}
	paused, other := servertest.Start(t, options), servertest.Start(t, options)
	exec := func(sql string) {
		_, err := owner.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	holds := func(condition string) func() bool {
		return func() bool {
			var found bool
			return owner.QueryRow(t.Context(), "SELECT EXISTS ("+condition+")").Scan(&found) == nil && found
		}
	}

	created := func(path, body string) {
		require.Eventually(t, func() bool { return post(t, other, path, body) == http.StatusCreated }, time.Minute, time.Millisecond)
	}
	created("/v1/orders", `{"order_id":"order-1","amount":1000,"currency":"CNY"}`)
	exec("BEGIN")
	exec("SELECT FROM payments.orders FOR UPDATE")
	answer := make(chan int, 1)
	go func() {
		answer <- post(t, paused, "/v1/charges",
			`{"order_id":"order-1","provider":"stripe","payment_method":"pm_card_visa","amount":1000,"currency":"CNY"}`)
	}()
	require.Eventually(t, holds("SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"), time.Minute, time.Millisecond)
	paused.Pause()
	exec("COMMIT")
	require.Eventually(t, holds("SELECT FROM payments.charges WHERE status = 'in_doubt'"), time.Minute, 100*time.Millisecond)
	// Backdate the attempt, as if the pause had also outlasted the in-flight window.
	exec("UPDATE payments.movements SET sent_at = sent_at - interval '1 hour', due_at = now()")
	require.Eventually(t, holds("SELECT FROM payments.charges WHERE failure_kind = 'unsent'"), time.Minute, 100*time.Millisecond)
	created("/v1/charges", `{"order_id":"order-1","provider":"alipay","amount":1000,"currency":"CNY"}`)
	paused.Continue()
	require.Contains(t, []int{http.StatusConflict, http.StatusServiceUnavailable}, <-answer)
	require.Len(t, simulator.Ledger(), 1)
}

// post sends a request and returns the status, or 0 on an error. The idempotency key is the server's address plus the
// path, so each server's request has its own key.
func post(t *testing.T, server *demoenv.Server, path, body string) int {
	return apiclient.Client{URL: server.URL(), APIKey: "sk_test"}.Post(t.Context(), path, server.Address()+path, body).Status
}
