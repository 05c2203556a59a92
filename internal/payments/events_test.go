package payments_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// events maps each event of an Alipay payment to the SQL that applies it to order $1. "answer" is Alipay's response to
// our own request, which may come before or after any webhook.
var events = map[string]string{
	"answer":  `SELECT test.answer($1)`,
	"paid":    `SELECT test.notify('alipay', 'webhook:alipay:' || $1, 'paid', $1, 't', 1000, 'CNY', NULL, NULL, NULL, NULL)`,
	"waiting": `SELECT test.notify('alipay', 'webhook:alipay:' || $1 || ':w', 'waiting', $1, 't', 1000, 'CNY', NULL, NULL, NULL, NULL)`,
	"failed":  `SELECT test.notify('alipay', 'webhook:alipay:' || $1 || ':f', 'failed', $1, 't', 1000, 'CNY', NULL, NULL, NULL, 'X')`,
	"closed":  `SELECT test.notify('alipay', 'webhook:alipay:' || $1 || ':c', 'closed', $1, 't', 1000, 'CNY', NULL, NULL, NULL, NULL)`,
	"partial": `SELECT test.notify('alipay', 'webhook:alipay:' || $1 || ':r1', 'refund_partial', $1, 't', 1000, 'CNY', $1 || '-r1', NULL, 500, NULL)`,
	"full":    `SELECT test.notify('alipay', 'webhook:alipay:' || $1 || ':r2', 'refund_full', $1, 't', 1000, 'CNY', $1 || '-r2', NULL, 1000, NULL)`,
}

// wechatEvents is like events, for WeChat Pay. WeChat Pay reports each refund's amount instead of a total. It also
// reports refunds that were undeliverable or closed.
var wechatEvents = map[string]string{
	"answer":    `SELECT test.answer($1)`,
	"paid":      `SELECT test.notify('wechat', 'webhook:wechat:' || $1, 'paid', $1, 't', 1000, 'CNY', NULL, NULL, NULL, NULL)`,
	"unarrived": `SELECT test.notify('wechat', 'webhook:wechat:' || $1 || ':r1:ABNORMAL', 'refund_undelivered', $1, 't', 1000, 'CNY', $1 || '-r1', 500, NULL, 'ABNORMAL')`,
	"refused":   `SELECT test.notify('wechat', 'webhook:wechat:' || $1 || ':r3:CLOSED', 'refund_failed', $1, 't', 1000, 'CNY', $1 || '-r3', 300, NULL, 'CLOSED')`,
	"partial":   `SELECT test.notify('wechat', 'webhook:wechat:' || $1 || ':r1', 'refund_partial', $1, 't', 1000, 'CNY', $1 || '-r1', 500, NULL, NULL)`,
	"rest":      `SELECT test.notify('wechat', 'webhook:wechat:' || $1 || ':r2', 'refund_partial', $1, 't', 1000, 'CNY', $1 || '-r2', 500, NULL, NULL)`,
}

// twoctwopEvents is like events, for 2C2P. Each of the buyer's tries has its own transaction ID. There are no refund
// events, because 2C2P's refunds are found by status queries.
var twoctwopEvents = map[string]string{
	"answer":  `SELECT test.answer($1)`,
	"paid":    `SELECT test.notify('2c2p', 'webhook:2c2p:' || $1 || ':2', 'paid', $1, '2', 1000, 'CNY', NULL, NULL, NULL, '0000')`,
	"settled": `SELECT test.notify('2c2p', 'webhook:2c2p:' || $1 || ':2:4110', 'paid', $1, '2', 1000, 'CNY', NULL, NULL, NULL, '4110')`,
	"waiting": `SELECT test.notify('2c2p', 'webhook:2c2p:' || $1 || ':2:0001', 'waiting', $1, '2', 1000, 'CNY', NULL, NULL, NULL, '0001')`,
	"failed":  `SELECT test.notify('2c2p', 'webhook:2c2p:' || $1 || ':1:4005', 'failed', $1, '1', 1000, 'CNY', NULL, NULL, NULL, '4005')`,
	"closed":  `SELECT test.notify('2c2p', 'webhook:2c2p:' || $1 || ':1:0003', 'closed', $1, '1', 1000, 'CNY', NULL, NULL, NULL, '0003')`,
}

// stripeEvents is the Stripe version of the map "events". Each Stripe event has its own ID, so two events may report
// the same refund.
//
// When a PaymentIntent fails, the real adapter reports only that the charge is still waiting. This test goes further
// and reports the charge as failed. Even then, the order's final state must not depend on which event arrives first.
var stripeEvents = map[string]string{
	"answer":     `SELECT test.answer($1)`,
	"paid":       `SELECT test.notify('stripe', 'webhook:stripe:evt_' || $1, 'paid', $1, 't', 1000, 'CNY', NULL, NULL, NULL, NULL)`,
	"failed":     `SELECT test.notify('stripe', 'webhook:stripe:evt_f' || $1, 'failed', $1, 't', 1000, 'CNY', NULL, NULL, NULL, 'card_declined')`,
	"closed":     `SELECT test.notify('stripe', 'webhook:stripe:evt_c' || $1, 'closed', $1, 't', 1000, 'CNY', NULL, NULL, NULL, NULL)`,
	"partial":    `SELECT test.notify('stripe', 'webhook:stripe:evt_r1' || $1, 'refund_partial', $1, 't', 1000, 'CNY', $1 || '-r1', 500, NULL, NULL)`,
	"part again": `SELECT test.notify('stripe', 'webhook:stripe:evt_u1' || $1, 'refund_partial', $1, 't', 1000, 'CNY', $1 || '-r1', 500, NULL, NULL)`,
	"rest":       `SELECT test.notify('stripe', 'webhook:stripe:evt_r2' || $1, 'refund_partial', $1, 't', 1000, 'CNY', $1 || '-r2', 500, NULL, NULL)`,
	"refused":    `SELECT test.notify('stripe', 'webhook:stripe:evt_r3' || $1, 'refund_failed', $1, 't', 1000, 'CNY', $1 || '-r3', 300, NULL, 'failed')`,
}

// lives lists, for each provider, the sets of events that an order can get, and the
// status in which it must end.
var lives = []struct {
	provider string
	events   map[string]string
	end      string
	happens  [][]string
}{
	{"alipay", events, "refunded", [][]string{
		{"answer", "paid", "paid", "waiting", "failed", "partial", "full"},
		{"answer", "paid", "paid", "waiting", "closed", "partial", "full"},
		{"answer", "paid", "failed", "closed", "partial", "full"},
	}},
	{"wechat", wechatEvents, "refunded", [][]string{
		{"answer", "paid", "paid", "unarrived", "partial", "rest"},
		{"answer", "paid", "unarrived", "refused", "partial", "rest"},
	}},
	{"2c2p", twoctwopEvents, "paid", [][]string{
		{"answer", "paid", "paid", "waiting", "failed", "closed"},
		{"answer", "paid", "settled", "failed", "failed"},
	}},
	{"stripe", stripeEvents, "refunded", [][]string{
		{"answer", "paid", "paid", "failed", "closed", "partial", "rest"},
		{"answer", "paid", "paid", "part again", "partial", "rest"},
		{"answer", "paid", "refused", "partial", "rest"},
	}},
}

// begin creates order $1, which buys one unit of the SKU $2.
const begin = `WITH o AS (
	INSERT INTO payments.orders (order_id, merchant, amount, currency, status, created_at, updated_at)
	VALUES ($1, 'm', 1000, 'CNY', 'pending', now(), now()) RETURNING order_id
) INSERT INTO payments.order_items (merchant, order_id, sku, quantity) SELECT 'm', order_id, $2, 1 FROM o`

// permutations calls the given function with every distinct ordering of the names.
func permutations(names []string, do func([]string)) {
	var rest func(order []string, left map[string]int)
	rest = func(order []string, left map[string]int) {
		if len(order) == len(names) {
			do(append([]string{}, order...))
			return
		}
		for name := range left {
			if left[name] > 0 {
				left[name]--
				rest(append(order, name), left)
				left[name]++
			}
		}
	}
	left := map[string]int{}
	for _, name := range names {
		left[name]++
	}
	rest(nil, left)
}

// FF-27: two providers pay one order. The second payment is stored and opens a case.
// It causes no second sale and no second merchant webhook.
func TestFF27_TwoChannelsPayOneOrder(t *testing.T) {
	t.Parallel()
	_, pool := setup(t)
	exec := func(sql string, args ...any) {
		t.Helper()
		_, err := pool.Exec(t.Context(), sql, args...)
		require.NoError(t, err)
	}
	exec(begin, "o1", "tea-0")
	exec(charge, "o1", "alipay")
	exec(events["answer"], "o1") // Alipay's trade waits for the buyer, who turns to WeChat Pay.
	exec(`SELECT test.start('o1', 'k2', 'wechat', false, 'ch_o1'), test.finish('k2', '{"result": "pending"}')`)
	wechat := `SELECT test.notify('wechat', 'webhook:wechat:4200', 'paid', 'o1', '4200', 1000, 'CNY', NULL, NULL, NULL, NULL)`
	exec(wechat)
	for range 3 {
		exec(events["paid"], "o1")
		exec(wechat)
	}
	var status, kind, flagged string
	var paid, mails, sold int
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT o.status, (SELECT count(*) FROM payments.charges WHERE status = 'succeeded'),
	       (SELECT count(*) FROM payments.outbox WHERE kind = 'order_confirmation'), (SELECT 4000000 - sum(on_hand) FROM payments.inventory)
	  FROM payments.orders AS o`).Scan(&status, &paid, &mails, &sold))
	require.Equal(t, "paid", status)
	require.Equal(t, 2, paid, "both payments are known")
	require.Equal(t, 1, mails)
	require.Equal(t, 1, sold)
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT kind, charge_id FROM payments.cases`).Scan(&kind, &flagged))
	require.Equal(t, "second_payment", kind)
	require.Equal(t, "ch_o1", flagged)

	// Refunding the second payment resolves the case and leaves the order paid.
	exec(events["full"], "o1")
	var open int
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT (SELECT count(*) FROM payments.cases WHERE resolved_at IS NULL), o.status
	  FROM payments.orders AS o`).Scan(&open, &status))
	require.Zero(t, open)
	require.Equal(t, "paid", status)
}

// FF-22: the process that handles a webhook is killed at each step in turn. The
// redelivery then applies the webhook, once.
func TestFF22_KilledInTheMiddleOfANotification(t *testing.T) {
	t.Parallel()
	// Another session holds a lock, which determines the step at which the handler is
	// waiting when it is killed.
	steps := map[string]string{
		"at the order":    `SELECT FROM payments.orders WHERE order_id = 'o1' FOR UPDATE`,
		"at the charge":   `SELECT FROM payments.movements WHERE order_id = 'o1' FOR UPDATE`,
		"at the stock":    `SELECT FROM payments.inventory FOR UPDATE`,
		"at the outbox":   `LOCK TABLE payments.outbox IN EXCLUSIVE MODE`,
		"at the journal":  `LOCK TABLE payments.journal IN EXCLUSIVE MODE`,
		"at its own key":  `INSERT INTO guard.idempotency_keys (scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at) VALUES ('webhook', 'webhook:alipay:o1', 'x', sha256('x'), 1, now(), now(), now(), now())`,
		"at the complete": `SELECT test.stop_completing()`,
	}
	for step, hold := range steps {
		t.Run(step, func(t *testing.T) {
			t.Parallel()
			db, pool := setup(t)
			db.WaitForLocks(t)
			_, err := pool.Exec(t.Context(), begin, "o1", "tea-0")
			require.NoError(t, err)
			_, err = pool.Exec(t.Context(), charge, "o1", "alipay")
			require.NoError(t, err)
			_, err = pool.Exec(t.Context(), `CREATE FUNCTION test.wait() RETURNS trigger LANGUAGE plpgsql AS
				$$ BEGIN PERFORM pg_catalog.pg_advisory_xact_lock(7); RETURN new; END $$;
			CREATE TRIGGER wait BEFORE UPDATE ON guard.idempotency_keys FOR EACH ROW WHEN (new.scope = 'webhook') EXECUTE FUNCTION test.wait();
			CREATE FUNCTION test.stop_completing() RETURNS void LANGUAGE sql AS $$ SELECT pg_catalog.pg_advisory_xact_lock(7) $$`)
			require.NoError(t, err)
			holder, err := pool.Begin(t.Context())
			require.NoError(t, err)
			_, err = holder.Exec(t.Context(), hold)
			require.NoError(t, err)

			victim, err := pgx.Connect(t.Context(), db.URL)
			require.NoError(t, err)
			died := make(chan error, 1)
			go func() {
				_, err := victim.Exec(context.WithoutCancel(t.Context()), events["paid"], "o1")
				died <- err
			}()
			pid := victim.PgConn().PID()
			require.Eventually(t, func() bool {
				var waits bool
				err := pool.QueryRow(t.Context(), `SELECT coalesce((SELECT wait_event_type = 'Lock' FROM pg_stat_activity WHERE pid = $1), false)`, pid).Scan(&waits)
				return err == nil && waits
			}, time.Minute, 5*time.Millisecond)
			_, err = pool.Exec(t.Context(), `SELECT pg_terminate_backend($1, 5000)`, pid)
			require.NoError(t, err)
			require.Error(t, <-died)
			require.NoError(t, holder.Rollback(t.Context()))

			for _, expected := range []string{"applied", "duplicate", "duplicate"} {
				var effect string
				require.NoError(t, pool.QueryRow(t.Context(), events["paid"], "o1").Scan(&effect))
				require.Equal(t, expected, effect)
			}
			var mails, sold, paid int
			require.NoError(t, pool.QueryRow(t.Context(), `SELECT (SELECT count(*) FROM payments.outbox),
			       (SELECT 4000000 - sum(on_hand) FROM payments.inventory), (SELECT count(*) FROM payments.journal WHERE event = 'charge_succeeded')`).
				Scan(&mails, &sold, &paid))
			require.Equal(t, []int{1, 1, 1}, []int{mails, sold, paid})
		})
	}
}
