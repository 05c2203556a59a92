package paymentapi_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

// touch is one way in which payonce acts on an imported order.
type touch struct {
	// prepare imports an order that the touch applies to.
	prepare func(m mover, order string)
	// act returns its answer. That is done if the order is there, and gone if its import has been undone.
	act        func(m mover, order string) string
	done, gone string
	// moved is what the ledger gains if the order is there.
	moved []string
	// isOvertaken means that it frees the lock for a call to the provider before it acts, so a waiting undo wins.
	isOvertaken bool
}

func importPaid(m mover, order string) { m.importRows(m.paidRow(order, "OLD"+order, 5000, 3)) }

func importUnpaid(m mover, order string) { m.importRows(m.unpaidRow(order, "OLD"+order, 5000)) }

func importClosed(m mover, order string) {
	row := m.unpaidRow(order, "OLD"+order, 5000)
	m.service.Adapter("", m.provider).Close(m.t.Context(), psp.Trade{Number: row.Number, IsImported: true})
	require.Zero(m.t, m.importRows(row).OpenCharges)
}

func importPaidTwice(m mover, order string) {
	m.importRows(m.paidRow(order, "A"+order, 5000, 3), m.paidRow(order, "B"+order, 50, 3))
}

// importHeld omits the ID of a refund, so the payment is held.
func importHeld(m mover, order string) {
	m.paidRow(order, "OLD"+order, 5000, 3, 100)
	m.importRows(m.row(order, "OLD"+order, 5000, ""))
}

// callAPI returns an act that sends a request, and repeats it while the order is busy, as a shop would.
func callAPI(send func(m mover, order string) answer) func(mover, string) string {
	return func(m mover, order string) string {
		got := send(m, order)
		for try := 0; try < 100 && strings.Contains(got.body, `"order_busy"`); try++ {
			time.Sleep(50 * time.Millisecond)
			got = send(m, order)
		}
		if got.status < http.StatusMultipleChoices {
			return "accepted"
		}
		return fmt.Sprint(got.field(m.t, "code"))
	}
}

func postAction(action string) func(mover, string) string {
	return callAPI(func(m mover, order string) answer { return m.post("/v1/orders/"+order+"/"+action, "", "") })
}

// callOperator returns an act that calls an operator's function. In the call, $order and $case stand for the order and
// its case, which the operator has seen before. The call stands alone, or Citus would not send it to a worker.
func callOperator(call string) func(mover, string) string {
	return func(m mover, order string) string {
		id := m.sum("SELECT coalesce(min(case_id), 0) FROM payments.cases WHERE order_id = $1", order)
		query := "SELECT payments." + strings.NewReplacer("$order", "'"+order+"'", "$case", fmt.Sprint(id),
			"$who", "p_actor => 'ann', p_reason => 'decided'").Replace(call)
		var result any
		require.NoError(m.t, m.owner.QueryRow(m.t.Context(), query).Scan(&result))
		if object, ok := result.(map[string]any); ok {
			result = object["outcome"]
		}
		return fmt.Sprint(result)
	}
}

var touches = map[string]touch{
	"charge": {prepare: importClosed, act: callAPI(mover.chargeAgain), done: "accepted", gone: "accepted"},
	"charge that closes a code": {
		prepare: importUnpaid, act: callAPI(mover.chargeAgain), done: "accepted", gone: "accepted", isOvertaken: true,
	},
	"refund": {
		prepare: importPaid, done: "accepted", gone: "order_unknown", moved: []string{"refund 1000"},
		act: callAPI(func(m mover, order string) answer {
			return m.post("/v1/refunds", "key-"+order, refundBody(order, "R"+order, 1000))
		}),
	},
	"cancel":  {prepare: importUnpaid, act: postAction("cancel"), done: "accepted", gone: "order_unknown"},
	"refusal": {prepare: importPaid, act: postAction("refuse"), done: "accepted", gone: "order_unknown"},
	"repayment": {
		prepare: importPaidTwice, done: "recorded", gone: "order_not_paid",
		act: callOperator("operator_record_repayment('merchant', $order, 'transfer', 50, $who)"),
	},
	"write-off": {
		prepare: importPaidTwice, act: callOperator("operator_resolve_case($case, $who)"), done: "resolved", gone: "gone",
	},
	"delivery": {
		prepare: importHeld, done: "delivered", gone: "undeliverable",
		act: callOperator("operator_deliver_order('merchant', $order, $case, 5000, $who)"),
	},
	"confirmation": {
		prepare: func(m mover, order string) {
			importUnpaid(m, order)
			require.NoError(m.t, m.simulator.Act("wechat", "OLD"+order, "pay"))
		},
		act: func(m mover, order string) string { // A provider repeats a webhook that was not acknowledged.
			return fmt.Sprint(m.notifyFor("wechat", "OLD"+order, "paid", 1, true)[0].Status)
		},
		done: "200", gone: "200",
	},
}

// ending is what a touch and an undo have led to.
type ending struct {
	Answer string
	Undo   error
	Stored string
	Moved  []string
}

// describeStored lists what is stored of an order, without its IDs and times.
func (m mover) describeStored(order string) string {
	var parts []string
	for _, query := range []string{
		"SELECT concat_ws('|', status, refunded, cancelled_at IS NULL, refused_at IS NULL) FROM payments.orders WHERE",
		"SELECT concat_ws('|', kind, origin, status, amount, held) FROM payments.movements WHERE",
		"SELECT concat_ws('|', owed, hold) FROM payments.returns WHERE",
		"SELECT concat_ws('|', kind, resolved_at IS NULL, written_off) FROM payments.cases WHERE",
		"SELECT kind FROM payments.outbox WHERE withdrawn_at IS NULL AND",
	} {
		parts = append(parts, m.list(query+" order_id = '"+order+"'"))
	}
	return strings.Join(parts, "; ")
}

// meetUndo imports an order, and lets run make the touch and the undo, in either sequence.
func (m mover) meetUndo(order string, c touch, isTouchFirst bool, run func(order string, calls ...func())) (e ending) {
	c.prepare(m, order)
	before := len(m.ledgerLines())
	calls := []func(){func() { e.Answer = c.act(m, order) }, func() { e.Undo = m.undo(order) }}
	if !isTouchFirst {
		slices.Reverse(calls)
	}
	run(order, calls...)
	e.Stored, e.Moved = m.describeStored(order), append(e.Moved, m.ledgerLines()[before:]...)
	return e
}

func runInTurn(_ string, calls ...func()) {
	for _, call := range calls {
		call()
	}
}

// runQueued starts each call once the one before it waits for the order's lock, and then frees that lock.
func (m mover) runQueued(order string, calls ...func()) {
	var group sync.WaitGroup
	defer group.Wait()
	lock, err := m.owner.Begin(m.t.Context())
	require.NoError(m.t, err)
	defer func() { require.NoError(m.t, lock.Rollback(m.t.Context())) }()
	_, err = lock.Exec(m.t.Context(),
		"SELECT FROM payments.orders WHERE merchant = 'merchant' AND order_id = $1 FOR UPDATE", order)
	require.NoError(m.t, err)
	for i, call := range calls {
		group.Go(call)
		// On a slow machine, a call may give up its place. The lock is freed before the undo would give up too.
		for end := time.Now().Add(500 * time.Millisecond); m.countLockWaits() <= i && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
	}
}

func forEachTouch(t *testing.T, test func(*testing.T, mover, touch)) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(touches)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newMover(t, "wechat"), touches[name])
		})
	}
}

func TestUndoIsRefusedOnceTheOrderIsTouched(t *testing.T) {
	t.Parallel()
	forEachTouch(t, func(t *testing.T, m mover, c touch) {
		c.prepare(m, "order1")
		require.Equal(t, c.done, c.act(m, "order1"))
		before := m.state()
		require.ErrorIs(t, m.undo("order1"), payments.ErrOrderTouched)
		require.Equal(t, before, m.state())
	})
}

// A race must end as if one call had been made after the other. Each call that can win does so at least once.
func TestUndoRacesEveryTouch(t *testing.T) {
	t.Parallel()
	forEachTouch(t, func(t *testing.T, m mover, c touch) {
		m.connected()
		touched, undone := m.meetUndo("touched", c, true, runInTurn), m.meetUndo("undone", c, false, runInTurn)
		require.Equal(t, ending{c.done, payments.ErrOrderTouched, touched.Stored, c.moved}, touched)
		require.Contains(t, touched.Stored, "imported")
		require.Equal(t, ending{c.gone, nil, undone.Stored, nil}, undone)
		require.NotContains(t, undone.Stored, "imported")

		hasTouchWon, hasUndoWon := c.isOvertaken, false
		for round := 0; round < 4 || !hasTouchWon || !hasUndoWon; round++ {
			require.Less(t, round, 40, "one of the calls never wins")
			got := m.meetUndo(fmt.Sprint("order", round), c, round%2 == 0, m.runQueued)
			isUndone := got.Undo == nil
			require.Equal(t, map[bool]ending{false: touched, true: undone}[isUndone], got, "round %d", round)
			hasTouchWon, hasUndoWon = hasTouchWon || !isUndone, hasUndoWon || isUndone
		}
	})
}
