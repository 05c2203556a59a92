package chaos

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/lab/pspsim"
	"github.com/payonce/payonce/internal/lab/stage"
)

// evidence is all that the judge looks at: the providers' ledger, the
// database, the mailbox and what clients were told.
type evidence struct {
	ledger  map[string]*movements // by order
	orders  map[string]order
	refunds map[string]int64 // what the database says was given back, by order
	// returned is how much of that were payments which the order could not take.
	returned map[string]int64
	// held are the excess payments that a case leaves to a person.
	held map[string]int64
	// reported has the orders with an open case.
	reported map[string]bool
	wavered  map[string]bool
	items    []item
	onHand   map[string][2]int64 // on hand and reserved, by sku
	mails    map[string]int      // by order, kind and reference
	notices  []string            // what the mails of payments that were not taken, and of refunds, are called
	cases    map[string]int
	unended  unended
	stories  []*stage.Story
	panics   []string

	// unseen counts, by order, the payments of codes and links that no client received.
	// Only the simulated buyer can make them: it pays a trade as soon as it exists.
	unseen map[string]int
	// acrossRecovery counts the unverified_payment cases whose charge began before a recovery
	// window and ended in it. Its refund could have been lost, so a case is the right result.
	acrossRecovery int
	// refundDeclined counts the second_payment cases of a code or link whose automatic refund the provider declined.
	refundDeclined int
}

// movements is the money of one order.
type movements struct {
	charges           int
	charged, refunded int64
	provider          string
}

type order struct {
	paid     bool
	closed   bool // at any time: a payment made before a cancel may pay it afterwards
	amount   int64
	provider string // of the charge that paid it
}

type item struct {
	orderID, sku string
	quantity     int64
	taken, sold  bool // sold: its order is paid and has no case oversold
}

// orderOf takes a charge's reference, which begins with its order ID.
func orderOf(reference string) string { return reference[:min(len(reference), len("c00order00000"))] }

func (e *evidence) move(entry pspsim.Entry) {
	orderID := orderOf(entry.OutTradeNo)
	m := e.ledger[orderID]
	if m == nil {
		m = &movements{}
		e.ledger[orderID] = m
	}
	if entry.Kind == "charge" {
		m.charges++
		m.charged += entry.Amount
		m.provider = entry.Provider
	} else {
		m.refunded += entry.Amount
	}
}

func (e *evidence) read(ctx context.Context, conn *pgx.Conn) error {
	e.orders, e.refunds, e.returned = map[string]order{}, map[string]int64{}, map[string]int64{}
	e.onHand, e.cases = map[string][2]int64{}, map[string]int{}
	e.held, e.reported = map[string]int64{}, map[string]bool{}
	var id, text string
	var o order
	err := each(ctx, conn, `SELECT o.order_id, o.paid_charge_id IS NOT NULL, o.status = 'closed' OR o.order_id IN (SELECT order_id FROM payments.journal WHERE event = 'order_closed'),
       o.amount, coalesce(c.provider, '')
  FROM payments.orders AS o LEFT JOIN payments.charges AS c ON c.charge_id = o.paid_charge_id`,
		[]any{&id, &o.paid, &o.closed, &o.amount, &o.provider}, func() { e.orders[id] = o })
	if err != nil {
		return err
	}
	var amount int64
	var kind string
	var pays, inCase bool
	err = each(ctx, conn, `SELECT m.order_id, coalesce(m.retry_of, m.movement_id), m.kind, m.amount, coalesce(m.of_id, m.movement_id) IS NOT DISTINCT FROM o.paid_charge_id,
       m.movement_id IN (SELECT charge_id FROM payments.cases WHERE kind IN ('paid_after_close', 'second_payment', 'unverified_payment') AND resolved_at IS NULL) IS TRUE
  FROM payments.movements AS m JOIN payments.orders AS o ON o.merchant = m.merchant AND o.order_id = m.order_id
 WHERE m.status = 'succeeded'`,
		[]any{&id, &text, &kind, &amount, &pays, &inCase}, func() {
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
				if inCase {
					e.held[id] += amount
				}
			}
		})
	if err != nil {
		return err
	}
	e.unseen = map[string]int{}
	var spent bool // never resent, so a 201 can only have reported its payment
	err = each(ctx, conn, `SELECT order_id, movement_id, spent FROM payments.movements
 WHERE status = 'succeeded' AND NOT direct AND movement_id IN (SELECT charge_id FROM payments.journal WHERE event = 'charge_released')`,
		[]any{&id, &text, &spent}, func() {
			if spent || !e.wasReceived(text) {
				e.unseen[id]++
			}
		})
	if err != nil {
		return err
	}
	err = conn.QueryRow(ctx, `SELECT count(*) FROM payments.cases AS c JOIN payments.movements AS m ON m.movement_id = c.charge_id
 WHERE c.kind = 'unverified_payment' AND EXISTS (SELECT FROM payments.recoveries WHERE detected_at BETWEEN m.created_at AND m.updated_at)`).
		Scan(&e.acrossRecovery)
	if err != nil {
		return err
	}
	err = conn.QueryRow(ctx, `SELECT count(*) FROM payments.cases AS c
  JOIN payments.movements AS m ON m.movement_id = c.charge_id JOIN payments.movements AS r ON r.movement_id = c.event_key
 WHERE c.kind = 'second_payment' AND NOT m.direct AND r.kind = 'refund' AND r.failure_kind = 'refused'`).Scan(&e.refundDeclined)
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
	return each(ctx, conn, "SELECT kind, order_id, payments.case_message(kind, order_id, event_key), resolved_at IS NULL FROM payments.cases",
		[]any{&kind, &id, &text, &inCase}, func() {
			e.reported[id] = e.reported[id] || inCase
			e.cases[kind]++
			e.notices = append(e.notices, id+" case_opened "+text)
		})
}

// wasReceived reports whether a client got a 201 for the charge.
func (e *evidence) wasReceived(chargeID string) bool {
	for _, story := range e.stories {
		for _, answer := range story.Answers() {
			if story.Path == chargesPath && answer.Status == http.StatusCreated && strings.Contains(answer.Body, chargeID) {
				return true
			}
		}
	}
	return false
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
