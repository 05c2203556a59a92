package paymentapi_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

var doorSeeds = flag.Int("doors", 8, "the number of histories in TestDoorDoesNotMatter")

// importStatements imports the provider's statements for the days around began, in any time zone.
func (p *purchase) importStatements(began time.Time) {
	p.t.Helper()
	p.simulator.Pass(72 * time.Hour)
	books := p.served.Books()[0]
	isOther := func(provider psp.Provider) bool { return provider.Name() != p.provider }
	for days := range 2 {
		day := statements.DayOf(began.UTC()).AddDate(0, 0, days)
		if p.provider == "2c2p" {
			if text := p.simulator.Settlement(day.Format(time.DateOnly), "CNY"); strings.Contains(text, "order1") {
				_, err := books.Import(p.t.Context(), strings.NewReader(text), int64(len(text)), day)
				require.NoError(p.t, err)
			}
			continue
		}
		fetched, err := books.Fetch(p.t.Context(), slices.DeleteFunc(slices.Clone(books.Providers), isOther), day)
		require.NoError(p.t, err)
		if err := fetched[0].Err; !errors.Is(err, psp.ErrStatementLater) { // Alipay has none for an empty day.
			require.NoError(p.t, err)
		}
	}
}

// reviewStatementsLater ends the time for which a line that differs waits for a status query.
func (p *purchase) reviewStatementsLater() {
	p.t.Helper()
	p.exec("UPDATE payments.statement_lines SET queried_at = queried_at - interval '1 hour'")
	require.NoError(p.t, p.served.Books()[0].Review(p.t.Context()))
}

func (p *purchase) undoStatements(began time.Time) {
	p.t.Helper()
	books, first := reconciliation.Books{DB: p.owner}, statements.DayOf(began.UTC())
	imports, err := books.ListImports(p.t.Context(), statements.Period{First: first, Last: first.AddDate(0, 0, 1)})
	require.NoError(p.t, err)
	require.NotEmpty(p.t, imports)
	for _, one := range imports {
		require.NoError(p.t, books.Undo(p.t.Context(), one.ID, "Ann"))
	}
}

// queryProvider asks for the status of each charge, and runs the hourly check.
func (p *purchase) queryProvider() {
	p.t.Helper()
	p.exec(`UPDATE payments.movements SET due_at = now(), rechecks = 1
		WHERE kind = 'charge' AND status <> 'failed'`)
	p.advance(0)
	p.checkDisputes(0)
	p.advance(0)
}

// describeMoney returns all that must not depend on how payonce has learned of the money.
func (p *purchase) describeMoney() string {
	p.t.Helper()
	order := p.readOrder()
	text := fmt.Sprintf("deliverable %t, refunded %d, refundable %d", order.Deliverable, order.Refunded, order.Refundable)
	for _, a := range order.Payments {
		text += fmt.Sprintf("; %s paid %d, refunded %d, returned %d, underway %d, owed %d, hold %q",
			a.Held, a.Paid, a.Refunded, a.Returned, a.Underway, a.Owed, a.Hold)
	}
	return text
}

// drawHistory returns what happens to one payment at its provider. A number is a refund in the dashboard.
func drawHistory(random *rand.Rand) (method payMethod, steps []string) {
	pick := func(choices ...string) { steps = append(steps, strings.Fields(choices[random.IntN(len(choices))])...) }
	method = []payMethod{stripeElement, stripeElement, stripeElement, twoctwopHosted, alipayQR}[random.IntN(5)]
	switch method {
	case stripeElement:
		pick("pay", "pay_less")
		pick("", "100", "100 100", "100 250", "300 refund_fails", "300 refund_fails 200", "100 300 refund_fails")
		pick("", "", "dispute", "dispute dispute_won", "dispute dispute_lost")
	case twoctwopHosted:
		pick("pay", "pay chargeback", "pay chargeback chargeback_rejected", "pay_less")
	default:
		pick("pay", "pay 1000")
	}
	return method, steps
}

func (p *purchase) happen(step string) {
	p.t.Helper()
	var amount int64
	switch _, err := fmt.Sscan(step, &amount); {
	case err != nil:
		p.act(step)
	case p.provider == "alipay":
		require.NoError(p.t, p.simulator.RefundInWalletDashboard("alipay", "order1", amount))
	default:
		p.refundInDashboard(amount)
	}
}

// expectLedgerBookedOnce compares the stored movements with the provider's ledger.
func (p *purchase) expectLedgerBookedOnce() {
	p.t.Helper()
	sums := map[string]int{}
	for _, entry := range p.simulator.Ledger() {
		sums[entry.Kind] += int(entry.Amount)
	}
	const sum = "SELECT coalesce(sum(amount), 0) FROM payments.movements WHERE kind = $1 AND status = 'succeeded'"
	require.Equal(p.t, 1, p.sum("SELECT count(*) FROM payments.movements WHERE kind ~ 'charge' AND status = 'succeeded'"))
	require.Equal(p.t, sums["refund"]-sums["refund_failed"], p.sum(sum, "refund"))
	if p.readOrder().Payments[0].Hold != "unknown_amount" {
		require.Equal(p.t, sums["charge"], p.sum(sum, "charge"))
	}
}

func TestDoorDoesNotMatter(t *testing.T) {
	t.Parallel()
	for seed := range uint64(*doorSeeds) {
		random := rand.New(rand.NewPCG(seed, 0))
		method, steps := drawHistory(random)
		t.Run(fmt.Sprint(seed, " ", method.provider, " ", steps), func(t *testing.T) {
			t.Parallel()
			// Each door looks after some steps, and at the end. Webhooks come in any order, and some come twice.
			var waiting []pspsim.Webhook
			byWebhooks := func(p *purchase, isLast bool) {
				waiting = append(waiting, p.takeWebhooks()...)
				random.Shuffle(len(waiting), func(i, j int) { waiting[i], waiting[j] = waiting[j], waiting[i] })
				if isLast {
					p.deliver(waiting)
					p.advance(0) // Some webhooks only ask for a query.
					waiting = nil
				} else {
					p.deliver(waiting[:random.IntN(len(waiting)+1)])
				}
			}
			live := func(look func(p *purchase, isLast bool)) *purchase {
				p := newPurchase(t, method)
				p.start()
				for i, step := range steps {
					p.happen(step)
					look(p, i == len(steps)-1)
				}
				return p
			}
			began := time.Now()
			queried := live(func(p *purchase, isLast bool) {
				if isLast || random.IntN(2) == 0 {
					p.queryProvider()
				}
			})
			queried.expectLedgerBookedOnce()
			want := queried.describeMoney()

			notified := live(byWebhooks)
			if method == alipayQR {
				notified.queryProvider() // Alipay sends no webhook for a full refund in its portal.
			}
			notified.expectLedgerBookedOnce()
			require.Equal(t, want, notified.describeMoney(), "webhooks")

			mixed := live(func(p *purchase, isLast bool) {
				if !isLast {
					byWebhooks(p, false)
					return
				}
				doors := []func(){func() { byWebhooks(p, true) }, p.queryProvider, func() { p.importStatements(began) }}
				for _, door := range random.Perm(len(doors)) {
					doors[door]()
				}
				p.queryProvider()
			})
			mixed.expectLedgerBookedOnce()
			require.Equal(t, want, mixed.describeMoney(), "all doors")
			mixed.undoStatements(began)
			require.Equal(t, want, mixed.describeMoney(), "without the statements")
		})
	}
}

func TestStatementAlonePaysNoOrder(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		began := time.Now()
		p.start()
		before := p.describeMoney()
		p.act("pay")
		p.importStatements(began)
		p.expectUnpaid()
		require.Empty(t, p.listDebts())
		p.undoStatements(began)
		require.Equal(t, before, p.describeMoney())

		p.importStatements(began)
		p.advance(0)
		p.expectDeliverable(0)
		p.expectLedgerBookedOnce()
	})
}

func TestUndoingAStatementOwesTheDebtThatItsRefundHadPaid(t *testing.T) {
	t.Parallel()
	for _, amount := range []int64{200, 300, 1000} {
		t.Run(fmt.Sprint(amount), func(t *testing.T) {
			t.Parallel()
			began, p := time.Now(), newPurchase(t, alipayQR)
			p.complete()
			p.rejectRefund("r1", 300)
			before := p.describeMoney()
			require.NoError(t, p.simulator.GiveBack(pspsim.Refund{Provider: "alipay", OutTradeNo: "order1", Amount: amount}))
			p.importStatements(began)
			account := p.readOrder().Payments[0]
			require.Equal(t, []int64{amount, max(300-amount, 0)}, []int64{account.Returned, account.Owed})
			p.expectEvents("refund_notice", 0)

			p.undoStatements(began)
			require.Equal(t, before, p.describeMoney())
			p.expectAccount("paid", []int64{300}, "refund_failed")
			require.EqualValues(t, 300, p.readOrder().Payments[0].Promised)
			require.Equal(t, []any{"failed"}, p.column("refunds", "status", "order_id=order1"))
		})
	}
}

func TestUndoingAStatementThatPrecededThePaymentLeavesNoDebt(t *testing.T) {
	t.Parallel()
	began, p := time.Now(), newPurchase(t, wechatQR)
	p.start()
	p.act("pay")
	late := p.takeWebhooks()
	p.refundInDashboard(300)
	p.importStatements(began)
	p.reviewStatementsLater()
	p.deliver(late)
	p.expect(p.refundAmount("k1", "r1", 200), http.StatusCreated)
	p.deliver(p.takeWebhooks())
	require.EqualValues(t, 500, p.readOrder().Payments[0].Promised)
	p.undoStatements(began)
	require.EqualValues(t, 200, p.readOrder().Payments[0].Promised)
	p.expectAccount("paid", nil)
}

func TestUndoingAStatementRemovesItsChargeback(t *testing.T) {
	t.Parallel()
	began, p := time.Now(), newPurchase(t, twoctwopHosted)
	p.complete()
	before := p.describeMoney()
	chargeback := pspsim.Difference{Provider: "2c2p", OutTradeNo: "order1", Difference: "disputed"}
	require.NoError(t, p.simulator.Differ(chargeback))
	p.importStatements(began)
	p.expectWithheld("disputed")
	p.undoStatements(began)
	require.Equal(t, before, p.describeMoney())
	p.expectAccount("paid", nil)
}
