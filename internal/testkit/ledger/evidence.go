package ledger

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/demoenv"
)

// Evidence is everything that is known about a finished run. The run has one merchant and no disputes.
type Evidence struct {
	// Accounts has each order's payments and refunds as the providers recorded them. OrderOf returns the order that a
	// merchant reference belongs to.
	Accounts map[string]Account
	OrderOf  func(reference string) string
	// Calls are the requests with an idempotency key.
	Calls    []*apiclient.Call
	Webhooks []demoenv.Mail
	// Stock is the initial quantity of each SKU.
	Stock map[string]int64
	// Wavered has the orders whose buyer changed the payment method or left. For these orders, a 201 response to a
	// charge does not imply that the buyer paid.
	Wavered map[string]bool
	// Outages are the crashes and failovers that the run caused. Exposed has the orders that may have lost commits,
	// because they were active in a period whose commits the database later lost (see FindExposed).
	Outages []Period
	Exposed map[string]bool
	Panics  []string

	Database
	exemptions map[Exemption]bool
}

// Database is what payonce has recorded.
type Database struct {
	Orders map[string]storedOrder
	Cases  []Case
	// Events names each merchant webhook that should have been sent, in the form "ORDER KIND REFERENCE".
	Events []string
	// Refunds holds all recorded refunds, failed or not. The keys have the form "ORDER refund_failed REFUND_ID", as in
	// Events, so that the checker can find the refund for a refund_failed webhook.
	Refunds map[string]struct {
		OrderID, ID string
		// Failures counts how often the journal says that the refund was started and then failed.
		Attempts, Failures int
		Failed             bool // at least one attempt has failed
	}
	Items []struct {
		OrderID, SKU string
		Quantity     int64
		// Sold means that the order is paid and has no oversold case.
		Taken, Sold bool
	}
	Inventory  map[string]struct{ OnHand, Reserved int64 }
	Unfinished Unfinished
}

type storedOrder struct {
	Paid             bool
	Amount, Refunded int64
	// Provider, TradeNo and Number belong to the charge that paid the order.
	Provider, TradeNo, Number string
	// Refunds is the sum of all successful refunds. Returned is the part of that sum that refunded excess payments.
	Refunds, Returned int64
	// Unrefunded counts the refunds that failed or were never sent. Each can make the order deliverable again.
	Unrefunded int
	// Excess lists the successful payments that do not pay the order, such as a second payment.
	Excess []struct {
		TradeNo string
		Amount  int64
	}
}

// databaseSQL selects the fields of a Database, including the list of expected merchant webhooks. That list has
// order_closed for every order that was ever closed, even if the order is paid in the end. A closed order becomes paid
// if the buyer paid before it was closed, and payonce learns of the payment only afterwards.
const databaseSQL = `
WITH succeeded AS (
    SELECT order_id, m.kind, m.amount, m.trade_no, coalesce(m.retry_of, m.movement_id) AS id,
           coalesce(m.of_id, m.movement_id) IS NOT DISTINCT FROM o.paid_charge_id AS pays
      FROM payments.movements AS m JOIN payments.orders AS o USING (merchant, order_id) WHERE m.status = 'succeeded'
), sums AS (
    SELECT order_id, sum(amount) FILTER (WHERE kind = 'refund') AS refunds, sum(amount) FILTER (WHERE kind = 'refund' AND NOT pays) AS returned,
           json_agg(json_build_object('tradeno', trade_no, 'amount', amount)) FILTER (WHERE kind <> 'refund' AND NOT pays) AS excess
      FROM succeeded GROUP BY order_id
), orders AS (
    SELECT o.order_id, o.paid_charge_id IS NOT NULL AS paid, o.amount, o.refunded,
           c.provider, c.trade_no AS tradeno, c.number, s.refunds, s.returned, s.excess,
           (SELECT count(*) FROM payments.journal AS j
             WHERE j.order_id = o.order_id AND j.event IN ('refund_failed', 'refund_released')) AS unrefunded
      FROM payments.orders AS o LEFT JOIN sums AS s USING (order_id) LEFT JOIN payments.charges AS c ON c.charge_id = o.paid_charge_id
), events (name) AS (
    SELECT order_id || ' order_confirmation ' FROM orders WHERE paid
       AND order_id NOT IN (SELECT order_id FROM payments.cases WHERE kind = 'oversold' AND resolved_at IS NULL)
    UNION ALL SELECT order_id || ' order_closed ' FROM payments.orders
               WHERE status = 'closed' OR order_id IN (SELECT order_id FROM payments.journal WHERE event = 'order_closed')
    UNION ALL SELECT order_id || ' refund_notice ' || id FROM succeeded WHERE kind = 'refund' AND pays
    UNION ALL SELECT order_id || ' payment_not_taken ' || id FROM succeeded WHERE kind <> 'refund' AND NOT pays
    UNION ALL SELECT order_id || ' case_opened ' || payments.case_message(kind, order_id, event_key) FROM payments.cases
    UNION ALL SELECT ' recovery_started ' || to_char(detected_at AT TIME ZONE 'UTC', 'YYYYMMDD"T"HH24MISS.US"Z"') FROM payments.recoveries
), refunds AS (
    SELECT order_id AS orderid, coalesce(retry_of, movement_id) AS id, count(*) AS attempts, bool_or(status = 'failed') AS failed,
           max((SELECT least(count(*) FILTER (WHERE j.event = 'refund_started'),
                             count(*) FILTER (WHERE j.event IN ('refund_failed', 'refund_released')))
                  FROM payments.journal AS j
                 WHERE j.order_id = m.order_id AND j.detail ->> 'refund_id' = m.movement_id)) AS failures
      FROM payments.movements AS m WHERE kind = 'refund' GROUP BY 1, 2
), items AS (
    SELECT order_id AS orderid, i.sku, i.quantity, i.stock = 'taken' AS taken,
           o.paid_charge_id IS NOT NULL AND (merchant, order_id) NOT IN (SELECT merchant, order_id FROM payments.cases WHERE kind = 'oversold') AS sold
      FROM payments.order_items AS i JOIN payments.orders AS o USING (merchant, order_id)
)
SELECT (SELECT json_object_agg(order_id, o) FROM orders AS o),
       (SELECT json_agg(name) FROM events),
       (SELECT json_object_agg(orderid || ' refund_failed ' || id, r) FROM refunds AS r),
       (SELECT json_agg(i) FROM items AS i),
       (SELECT json_object_agg(sku, json_build_object('onhand', on_hand, 'reserved', reserved)) FROM payments.inventory)`

// Read fills d from the database. Call it after all work has had time to finish.
func (d *Database) Read(ctx context.Context, conn *pgx.Conn) (err error) {
	d.Cases, err = ReadCases(ctx, conn)
	return errors.Join(err, d.Unfinished.Read(ctx, conn),
		conn.QueryRow(ctx, databaseSQL).Scan(&d.Orders, &d.Events, &d.Refunds, &d.Items, &d.Inventory))
}

// Unfinished counts the work that has not reached a final state. Windows counts the recovery windows in which payonce
// is still waiting for its servers to confirm whether commits were lost.
type Unfinished struct{ Charges, Refunds, Webhooks, Keys, Windows int }

// Read counts the unfinished work in the database.
func (u *Unfinished) Read(ctx context.Context, conn *pgx.Conn) error {
	return conn.QueryRow(ctx, `SELECT (SELECT count(*) FROM payments.movements WHERE kind = 'charge' AND due_at IS NOT NULL)
       + (SELECT count(*) FROM payments.orders WHERE due_at = reserved_until),
       (SELECT count(*) FROM payments.movements WHERE kind = 'refund' AND due_at IS NOT NULL),
       (SELECT count(*) FROM payments.outbox WHERE delivered_at IS NULL AND withdrawn_at IS NULL),
       (SELECT count(*) FROM guard.idempotency_keys WHERE completed_at IS NULL),
       (SELECT count(*) FROM payments.recoveries WHERE ended_at IS NULL AND awaited IS NOT NULL)`).
		Scan(&u.Charges, &u.Refunds, &u.Webhooks, &u.Keys, &u.Windows)
}
