package operator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/providers/psp"
)

// LossVerdict says whether the crash, failover or restore that opened a recovery window really lost commits. It is
// empty while that is unknown.
type LossVerdict string

// The comment on the SQL function payments.judge_loss explains these values.
const (
	Harmless     LossVerdict = "harmless"
	MissedCommit LossVerdict = "missed_commit"
	Adopted      LossVerdict = "adopted"
	TookOver     LossVerdict = "took_over"
)

// RecoveryWindow is the period after a possible loss of commits. During it, payonce queries the providers about an
// order before it moves money for that order.
type RecoveryWindow struct {
	DetectedAt time.Time `json:"detected_at"`
	// Since is the time from which commits may be lost.
	Since time.Time `json:"since"`
	// EndsAfter is the earliest time at which the window ends automatically. It is nil until a payonce server has
	// noticed the window and set this time.
	EndsAfter *time.Time  `json:"ends_after"`
	EndedAt   *time.Time  `json:"ended_at"`
	Verdict   LossVerdict `json:"verdict"`
	// Swept means that the search for orders that may have a lost payment is complete. Their look-ups at the providers
	// are queued, but may not have run yet.
	Swept bool `json:"swept"`
	// Listed names the provider accounts whose event lists have been read and applied, each as PROVIDER/ACCOUNT.
	Listed  []string `json:"listed"`
	Checked int64    `json:"checked"`
	Waiting int64    `json:"waiting"`
	// Outstanding is the recovery work that could not be done yet, for example because a provider is down. If the
	// window ends before this work is done, recovery continues, but only for the affected accounts and orders.
	Outstanding []Outstanding `json:"outstanding"`
}

// Outstanding is one piece of unfinished recovery work, of one of two kinds:
//   - If Orders is 0, recovery has not yet read the list of recent events that Provider keeps for an account.
//   - Otherwise, the look-up of some of a merchant's orders has failed. Provider may then be a comma-separated list.
type Outstanding struct {
	// Merchant is empty if the work is to read the events of a shared provider account. That account serves all
	// merchants that are not in the merchants file.
	Merchant string `json:"merchant"`
	Provider string `json:"provider"`
	// Orders is the number of orders whose look-up has failed.
	Orders int64 `json:"orders"`
	// Error says why the work failed. It is empty if an event list is only waiting to be read.
	Error string `json:"error"`
}

// IsOpen reports whether the window is still open. It is false for a nil window.
func (w *RecoveryWindow) IsOpen() bool { return w != nil && w.EndedAt == nil }

// IsBusy reports whether any orders still need a look-up, or any event lists are still unread.
func (w *RecoveryWindow) IsBusy() bool {
	return w != nil && len(w.Outstanding) > 0 || w.IsOpen() && (!w.Swept || w.Waiting > 0)
}

// EndedDespiteLoss reports whether an operator ended the window early, although there is evidence that commits were
// lost.
func (w *RecoveryWindow) EndedDespiteLoss() bool {
	return w != nil && w.EndedAt != nil && w.Verdict != "" && w.Verdict != Harmless && (w.EndsAfter == nil || w.EndedAt.Before(*w.EndsAfter))
}

// RecoveredMovement is a payment or refund that the provider reported and the database lacked.
type RecoveredMovement struct {
	Merchant string `json:"merchant"`
	OrderID  string `json:"order_id"`
	Kind     string `json:"kind"`
	Provider string `json:"provider"`
	Number   string `json:"number"`
	Amount   int64  `json:"amount"`
	Currency string `json:"currency"`
}

// RecoveryReport describes the latest recovery window and what was recovered in it.
type RecoveryReport struct {
	Automatic bool `json:"automatic"`
	// Window is nil if the database has never had a recovery window.
	Window    *RecoveryWindow     `json:"window"`
	Recovered []RecoveredMovement `json:"recovered"`
	OpenCases int64               `json:"open_cases"`
}

// IsRecovering reports whether a recovery window is open. Unlike GetRecovery, it does not check for a new loss, so it
// writes nothing.
func (d *Desk) IsRecovering(ctx context.Context) (open bool, err error) {
	if d.payments {
		err = d.pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM payments.list_recoveries() WHERE ended_at IS NULL)`).Scan(&open)
	}
	return open, wrapError("look for a recovery window", err)
}

// ListOutstanding returns the recovery work that could not be done yet. It writes nothing.
func (d *Desk) ListOutstanding(ctx context.Context) (outstanding []Outstanding, err error) {
	if d.payments {
		err = d.pool.QueryRow(ctx, `SELECT coalesce(pg_catalog.json_agg(o), '[]') FROM payments.list_outstanding() AS o`).Scan(&outstanding)
	}
	return outstanding, wrapError("list the outstanding recovery work", err)
}

// ListWaitingOrders returns the first few orders that are queued for a look-up, as merchant/order ID.
func (d *Desk) ListWaitingOrders(ctx context.Context) (orders []string, err error) {
	rows, err := d.pool.Query(ctx, `SELECT merchant || '/' || order_id FROM payments.order_lookups WHERE due_at IS NOT NULL ORDER BY due_at LIMIT 5`)
	if err == nil {
		orders, err = pgx.CollectRows(rows, pgx.RowTo[string])
	}
	return orders, wrapError("list the orders that wait for a look-up", err)
}

var errStandby = errors.New("this database is a standby: promote it first, or connect to the primary")

// GetRecovery returns the latest recovery window, or nil if there is none. It first checks for a loss of commits that
// no payonce server has detected yet. Right after a database crash, it may block for a few seconds, while the payonce
// servers check whether their own commits survived.
func (d *Desk) GetRecovery(ctx context.Context) (window *RecoveryWindow, err error) {
	if !d.payments {
		return nil, ErrNoPayments
	}
	var isStandby bool
	if err = d.pool.QueryRow(ctx, `SELECT pg_catalog.pg_is_in_recovery()`).Scan(&isStandby); err != nil {
		return nil, wrapError("read the recovery window", err)
	}
	if isStandby {
		return nil, errStandby
	}
	for {
		var provisional bool
		err = d.pool.QueryRow(ctx, `SELECT (payments.get_recovery()).awaited IS NOT NULL, count(*)
			FROM payments.run_on_workers('SELECT payments.get_recovery()')`).Scan(&provisional, nil)
		if err != nil || !provisional {
			break
		}
		time.Sleep(200 * time.Millisecond)
	}
	if err == nil {
		err = d.pool.QueryRow(ctx, `SELECT (SELECT pg_catalog.to_json(s) FROM payments.recovery_status() AS s)`).Scan(&window)
	}
	if err != nil || window == nil {
		return nil, wrapError("read the recovery window", err)
	}
	window.Outstanding, err = d.ListOutstanding(ctx)
	return window, err
}

// ListRecentOrderIDs returns a sample of a merchant's order IDs.
func (d *Desk) ListRecentOrderIDs(ctx context.Context, merchant string) (ids []string, err error) {
	err = d.pool.QueryRow(ctx, `SELECT pg_catalog.array_agg(o.order_id)
		FROM (SELECT order_id FROM payments.orders WHERE merchant COLLATE "POSIX" = $1
		       ORDER BY created_at DESC LIMIT 1000) AS o`, merchant).Scan(&ids)
	return ids, wrapError("read recent order IDs", err)
}

// OpenRecovery declares that commits after the given time may be lost.
func (d *Desk) OpenRecovery(ctx context.Context, since time.Time) error {
	var done bool
	return wrapError("open a recovery window", d.db.QueryRow(ctx, `SELECT true FROM payments.open_recovery(p_since => $1)`, since).Scan(&done))
}

// EndRecovery records an operator's declaration that nothing was lost, and ends the open recovery window. The first
// condition that holds decides the verdict:
//   - If no window was open, the verdict is "".
//   - If the database shows signs of a loss, the verdict names the sign, such as MissedCommit. The window still ends.
//   - If the window continued an earlier window, the verdict is TookOver.
//   - Otherwise, the verdict is Harmless.
func (d *Desk) EndRecovery(ctx context.Context) (verdict LossVerdict, err error) {
	err = d.db.QueryRow(ctx, `SELECT coalesce(payments.judge_loss(), '')`).Scan(&verdict)
	return verdict, wrapError("end the recovery window", err)
}

// SetAutomaticRecovery sets whether a detected crash, failover or restore opens a window.
func (d *Desk) SetAutomaticRecovery(ctx context.Context, on bool) error {
	update := fmt.Sprintf(`UPDATE payments.installation SET automatic_recovery = %t
 WHERE current_setting('synchronous_commit') <> 'off' OR set_config('synchronous_commit', 'on', true) = 'on'
RETURNING automatic_recovery`, on)
	_, err := d.pool.Exec(ctx, `SELECT payments.run_on_workers(p_query => $1, p_all => true)`, update)
	if err == nil {
		err = d.db.QueryRow(ctx, update).Scan(&on)
	}
	return wrapError("store the setting", err)
}

// ListMerchants names the merchants that have, or had, an API key.
func (d *Desk) ListMerchants(ctx context.Context) (names []string, err error) {
	err = d.pool.QueryRow(ctx, `SELECT pg_catalog.array_agg(DISTINCT merchant) FROM payments.api_keys`).Scan(&names)
	return names, wrapError("list the merchants", err)
}

// QueueLookups queues orders for a look-up in the open recovery window. Each order gets its own transaction, so that
// its lock is held only briefly, and so that Citus can run the call on the merchant's worker.
func (d *Desk) QueueLookups(ctx context.Context, merchant string, orderIDs []string) error {
	for _, orderID := range orderIDs {
		const query = `SELECT payments.request_order_lookup(p_merchant => $1, p_order_id => $2)`
		if err := d.db.QueryRow(ctx, query, merchant, orderID).Scan(new(bool)); err != nil {
			return wrapError("queue the orders", err)
		}
	}
	return nil
}

// ReportRecovery describes the latest recovery window. The recovered refunds include any that were made in a
// provider's dashboard during the window, because those look the same as refunds that the database lost.
func (d *Desk) ReportRecovery(ctx context.Context) (report RecoveryReport, err error) {
	if report.Window, err = d.GetRecovery(ctx); err != nil {
		return report, err
	}
	report.Recovered = []RecoveredMovement{}
	err = d.pool.QueryRow(ctx, `SELECT i.automatic_recovery, b.open_cases FROM payments.installation AS i, payments.backlog() AS b`).
		Scan(&report.Automatic, &report.OpenCases)
	if err != nil || report.Window == nil {
		return report, wrapError("report on the recovery", err)
	}
	// The query's time range begins an hour before the loss. A recovered charge takes its creation time from its ID,
	// and the server that made the ID may have had a slow clock.
	//
	// payonce writes a refund_started journal entry when it starts a client's refund. A client's or external refund
	// without that entry was stored from the provider's report, so it counts as recovered, as in payments.has_adopted.
	// The origin column alone cannot tell, because it changes when a client retries the refund.
	rows, err := d.pool.Query(ctx, `
		SELECT m.merchant, m.order_id, m.kind, m.provider, m.number, m.amount, m.currency
		  FROM payments.movements AS m
		 WHERE m.created_at BETWEEN $1::timestamptz - interval '1 hour' AND coalesce($2::timestamptz, 'infinity') AND m.status = 'succeeded'
		   AND (m.kind = 'refund' AND m.origin IN ('external', 'client') AND m.created_at >= $1
		        AND NOT EXISTS (SELECT FROM payments.journal AS j
		                         WHERE j.merchant = m.merchant AND j.order_id = m.order_id AND j.event = 'refund_started' AND j.at >= m.created_at
		                           AND j.detail ->> 'refund_id' = coalesce(m.retry_of, m.movement_id))
		        OR EXISTS (SELECT FROM payments.journal AS j
		                    WHERE j.merchant = m.merchant AND j.order_id = m.order_id AND j.charge_id = m.movement_id
		                      AND j.event = 'charge_adopted' AND j.at >= $1))
		 ORDER BY m.merchant, m.order_id, m.created_at`, report.Window.Since, report.Window.EndedAt)
	if err == nil {
		report.Recovered, err = pgx.CollectRows(rows, pgx.RowToStructByPos[RecoveredMovement])
	}
	return report, wrapError("list what was recovered", err)
}

// FindUnrecorded returns the payment or refund that a provider's event reports. The bool is true if the database may
// be missing it: it may be ours, but is not stored as succeeded. The result's Merchant is set only if the merchant is
// known for certain.
func (d *Desk) FindUnrecorded(ctx context.Context, account, provider, prefix string, n psp.Notification) (RecoveredMovement, bool, error) {
	found := RecoveredMovement{Kind: "charge", Provider: provider, Number: n.Number, Amount: n.Money.Amount, Currency: n.Money.Currency}
	if (n.Event == psp.EventRefundPartial || n.Event == psp.EventRefundFull) && n.RefundID != "" {
		found.Kind, found.Number, found.Amount, found.Currency = "refund", n.RefundID, n.Refunded.Amount, n.Refunded.Currency
	} else if n.Event != psp.EventPaid {
		return found, false, nil
	}
	evidence := map[string]string{
		"kind": found.Kind, "provider": provider, "number": n.Number, "trade_no": n.TradeNo, "mark": n.Mark.ChargeID,
		"order_id": n.Mark.OrderID, "refund_number": n.RefundID, "refund_trade_no": n.RefundTradeNo,
	}
	maps.DeleteFunc(evidence, func(_, value string) bool { return value == "" })
	evidence["account"] = account
	document, err := json.Marshal(evidence)
	if err != nil {
		return found, false, wrapError("encode an event", err)
	}
	var missing bool
	err = d.pool.QueryRow(ctx, `
		SELECT coalesce((m.charge).merchant, owner, ''), coalesce((m.charge).order_id, e.order_id, ''),
		       m.outcome <> 'foreign' AND coalesce((m.charge).merchant, owner) IS DISTINCT FROM ''
		       AND coalesce(e.number, (m.charge).movement_id) IS NOT NULL
		       AND CASE WHEN e.kind = 'refund' THEN (m.refund).status ELSE (m.charge).status END IS DISTINCT FROM 'succeeded'
		  FROM pg_catalog.jsonb_populate_record(NULL::payments.evidence, $1) AS e, payments.match_attempt(p_evidence => e, p_attempt => NULL) AS m,
		       payments.find_charge_owner(p_charge_id => e.mark, p_prefix => $2, p_order_id => e.order_id) AS owner`,
		string(document), prefix).Scan(&found.Merchant, &found.OrderID, &missing)
	return found, missing, wrapError("match an event", err)
}

// ErrDatabaseInUse means that DetachCopy found other sessions connected, so this may be the production database.
var ErrDatabaseInUse = errors.New("other sessions are connected to this database")

// DetachCopy turns a copy of a database, such as one for staging, into a separate installation that never acts on the
// original's payments. conn must be the only session on that database.
func DetachCopy(ctx context.Context, conn *pgx.Conn) (attempts, events int64, err error) {
	for range 10 { // the session that restored the copy may still be ending
		var alone bool
		err = conn.QueryRow(ctx, `SELECT count(*) = 1 FROM pg_catalog.pg_stat_activity
			WHERE datname = pg_catalog.current_database() AND usesysid IS NOT NULL
			  AND coalesce(backend_type, 'client backend') = 'client backend' AND application_name <> 'pg_cron scheduler'`).Scan(&alone)
		if alone {
			err = conn.QueryRow(ctx, `SELECT attempts, events FROM payments.detach_copy()`).Scan(&attempts, &events)
		}
		if alone || err != nil {
			return attempts, events, wrapError("detach the copy", err)
		}
		time.Sleep(200 * time.Millisecond)
	}
	return 0, 0, ErrDatabaseInUse
}
