package chaos

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/testenv"
)

// evidence is all that the judge looks at: the providers' ledger, the
// database, the mailbox and what clients were told.
type evidence struct {
	ledger  map[string]*movements // by order
	orders  map[string]order
	refunds map[string]int64 // what the database says was given back, by order
	// returned is how much of that were payments which the order could not take.
	returned map[string]int64
	// excess has the payments that did not pay their order, by order.
	excess map[string][]excessPayment
	// refundAttempts is by the name that a refund's refund_failed webhook has in mails.
	refundAttempts map[string]refundAttempts
	trades         map[string]pspsim.Trade // by transaction ID
	wavered        map[string]bool
	items          []item
	onHand         map[string][2]int64 // on hand and reserved, by sku
	mails          map[string]int      // by order, kind and reference
	notices        []string            // what the mails of payments that were not taken, and of refunds, are called
	cases          []reviewCase
	unended        unended
	stories        []*testenv.Story
	panics         []string

	// outages are the crashes and failovers that the run caused.
	outages []period
	// exposed has the orders that may have lost commits.
	exposed    map[string]bool
	exemptions map[Exemption]bool
}

type excessPayment struct {
	tradeNo string
	amount  int64
}

type refundAttempts struct {
	orderID, id string
	attempts    int
	failed      bool // at least one attempt
}

// movements is the money of one order.
type movements struct {
	charges           int
	charged, refunded int64
	provider          string
	refundDeclined    bool
}

type order struct {
	paid   bool
	closed bool // at any time: a payment made before a cancel may pay it afterwards
	amount int64
	// provider and tradeNo are those of the charge that paid it.
	provider, tradeNo string
}

type item struct {
	orderID, sku string
	quantity     int64
	taken, sold  bool // sold: its order is paid and has no case oversold
}

// orderOf takes a charge's reference, which begins with its order ID.
func orderOf(reference string) string { return reference[:min(len(reference), len("c00order00000"))] }

// addTrades takes the money from the providers' records.
func (e *evidence) addTrades(trades []pspsim.Trade) {
	e.ledger, e.trades = map[string]*movements{}, map[string]pspsim.Trade{}
	for _, t := range trades {
		e.trades[t.TradeNo] = t
		for _, entry := range t.Entries {
			orderID := orderOf(entry.OutTradeNo)
			m := e.ledger[orderID]
			if m == nil {
				m = &movements{}
				e.ledger[orderID] = m
			}
			m.refundDeclined = m.refundDeclined || t.RefundDeclined
			if entry.Kind == "charge" {
				m.charges++
				m.charged += entry.Amount
				m.provider = entry.Provider
			} else {
				m.refunded += entry.Amount
			}
		}
	}
}

func (e *evidence) read(ctx context.Context, conn *pgx.Conn) error {
	e.orders, e.refunds, e.returned = map[string]order{}, map[string]int64{}, map[string]int64{}
	e.onHand, e.excess, e.refundAttempts = map[string][2]int64{}, map[string][]excessPayment{}, map[string]refundAttempts{}
	var id, text string
	var o order
	err := each(ctx, conn, `SELECT o.order_id, o.paid_charge_id IS NOT NULL, o.status = 'closed' OR o.order_id IN (SELECT order_id FROM payments.journal WHERE event = 'order_closed'),
       o.amount, coalesce(c.provider, ''), coalesce(c.trade_no, '')
  FROM payments.orders AS o LEFT JOIN payments.charges AS c ON c.charge_id = o.paid_charge_id`,
		[]any{&id, &o.paid, &o.closed, &o.amount, &o.provider, &o.tradeNo}, func() { e.orders[id] = o })
	if err != nil {
		return err
	}
	var amount int64
	var kind, tradeNo string
	var pays bool
	err = each(ctx, conn, `SELECT m.order_id, coalesce(m.retry_of, m.movement_id), m.kind, m.amount, coalesce(m.of_id, m.movement_id) IS NOT DISTINCT FROM o.paid_charge_id,
       coalesce(m.trade_no, '')
  FROM payments.movements AS m JOIN payments.orders AS o ON o.merchant = m.merchant AND o.order_id = m.order_id
 WHERE m.status = 'succeeded'`,
		[]any{&id, &text, &kind, &amount, &pays, &tradeNo}, func() {
			switch {
			case kind == "refund":
				e.refunds[id] += amount
				if pays {
					e.notices = append(e.notices, id+" refund_notice "+text)
				} else {
					e.returned[id] += amount
				}
			case !pays:
				e.notices = append(e.notices, id+" payment_not_taken "+text)
				e.excess[id] = append(e.excess[id], excessPayment{tradeNo, amount})
			}
		})
	if err != nil {
		return err
	}
	var r refundAttempts
	err = each(ctx, conn, `SELECT order_id, coalesce(retry_of, movement_id), count(*), bool_or(status = 'failed')
  FROM payments.movements WHERE kind = 'refund' GROUP BY 1, 2`,
		[]any{&r.orderID, &r.id, &r.attempts, &r.failed}, func() { e.refundAttempts[r.orderID+" refund_failed "+r.id] = r })
	if err != nil {
		return err
	}
	var i item
	err = each(ctx, conn, `SELECT order_id, i.sku, i.quantity, i.stock = 'taken',
       o.paid_charge_id IS NOT NULL AND (merchant, order_id) NOT IN (SELECT merchant, order_id FROM payments.cases WHERE kind = 'oversold')
  FROM payments.order_items AS i JOIN payments.orders AS o USING (merchant, order_id)`,
		[]any{&i.orderID, &i.sku, &i.quantity, &i.taken, &i.sold}, func() { e.items = append(e.items, i) })
	if err != nil {
		return err
	}
	var onHand, reserved int64
	err = each(ctx, conn, "SELECT sku, on_hand, reserved FROM payments.inventory",
		[]any{&id, &onHand, &reserved}, func() { e.onHand[id] = [2]int64{onHand, reserved} })
	if err != nil {
		return err
	}
	err = each(ctx, conn, `SELECT to_char(detected_at AT TIME ZONE 'UTC', 'YYYYMMDD"T"HH24MISS.US"Z"') FROM payments.recoveries`,
		[]any{&text}, func() { e.notices = append(e.notices, " recovery_started "+text) })
	if err != nil {
		return err
	}
	return e.readCases(ctx, conn)
}

// readCases finds each case's payment through its charge. A case without a charge has it in its details.
func (e *evidence) readCases(ctx context.Context, conn *pgx.Conn) error {
	var c reviewCase
	var reference string
	return each(ctx, conn, `SELECT c.kind, c.order_id, payments.case_message(c.kind, c.order_id, c.event_key), c.resolved_at IS NULL,
       coalesce(m.trade_no, c.detail ->> 'trade_no', ''), m.direct IS TRUE, coalesce(m.created_at, c.opened_at), c.opened_at
  FROM payments.cases AS c LEFT JOIN payments.movements AS m ON m.merchant = c.merchant AND m.movement_id = c.charge_id`,
		[]any{&c.kind, &c.orderID, &reference, &c.open, &c.tradeNo, &c.direct, &c.charge.from, &c.charge.until}, func() {
			c.paysOrder = c.tradeNo != "" && c.tradeNo == e.orders[c.orderID].tradeNo
			e.cases = append(e.cases, c)
			e.notices = append(e.notices, c.orderID+" case_opened "+reference)
		})
}

// each scans every row of a query into the targets.
func each(ctx context.Context, conn *pgx.Conn, sql string, into []any, do func()) error {
	rows, err := conn.Query(ctx, sql)
	if err != nil {
		return err
	}
	_, err = pgx.ForEachRow(rows, into, func() error { do(); return nil })
	return err
}

// panics are the lines in which a server says that it panicked.
func panics(dir string) ([]string, error) {
	logs, err := filepath.Glob(filepath.Join(dir, "server-*.log"))
	if err != nil {
		return nil, fmt.Errorf("look for the servers' logs: %w", err)
	}
	var found []string
	for _, path := range logs {
		content, err := os.ReadFile(path) //nolint:gosec // of our own servers
		if err != nil {
			return nil, fmt.Errorf("read a server's log: %w", err)
		}
		for line := range bytes.Lines(content) {
			if bytes.Contains(line, []byte("panic")) || bytes.Contains(line, []byte("DATA RACE")) {
				found = append(found, strings.TrimSpace(string(line)))
			}
		}
	}
	return found, nil
}

func (e *evidence) of(id string) movements {
	if m := e.ledger[id]; m != nil {
		return *m
	}
	return movements{}
}
