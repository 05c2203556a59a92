//go:build slow

package lostcommits

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/testkit/ledger"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// situation is one scenario of TestLostCommits. The steps in `kept` run before the backup. Those in `lost` run between
// the backup and its restore, and those in `after` follow the restore.
type situation struct {
	name, kept, lost, after string
	refunded                int64 // what the shop wants refunded
	needsPage               bool  // not for a card, which is debited at once
	longID                  bool
}

var situations = []situation{
	{name: "paid charge; same key", lost: "charge pay", after: "charge pay"},
	{name: "paid charge; new key", lost: "charge pay", after: "charge_new_key pay"},
	{name: "paid charge; other provider", lost: "charge pay", after: "charge_elsewhere pay"},
	{name: "paid charge of a UUID order; same key", lost: "charge pay", after: "charge pay", longID: true},
	{name: "paid second attempt; same key", kept: "decline", lost: "charge pay", after: "charge pay"},
	{name: "first and paid second attempt; same key", lost: "decline charge pay", after: "charge pay"},
	{name: "unpaid charge; buyer pays the new page", lost: "charge", after: "charge pay", needsPage: true},
	{name: "unpaid charge; buyer pays the old page", lost: "charge", after: "charge pay_first", needsPage: true},
	{name: "only the webhook", kept: "charge", lost: "pay", needsPage: true},
	{name: "whole order; buyer pays afterwards", lost: "charge", after: "pay", needsPage: true},
	{name: "paid charge, order kept; nobody retries", kept: "order", lost: "charge pay"},
	{name: "whole paid order; nobody retries", lost: "charge pay"},
	{name: "whole paid order; shop polls it", lost: "charge pay", after: "poll"},
	{name: "refund with refund_id; retry", kept: "charge pay", lost: "refund_named", after: "refund_named", refunded: 300},
	{name: "refund without refund_id; retry", kept: "charge pay", lost: "refund", after: "refund", refunded: 300},
	{name: "full refund; retry", kept: "charge pay", lost: "refund_all", after: "refund_all", refunded: price},
	{name: "payment and refund; refund retried", kept: "order", lost: "charge pay refund", after: "refund", refunded: 300},
	{name: "refund; nobody retries", kept: "charge pay", lost: "refund", refunded: 300},
	{name: "two payments and the automatic refund", kept: "charge charge_beside", lost: "pay pay_first", needsPage: true},
	{name: "cancellation; a charge follows", kept: "order", lost: "cancel", after: "charge pay"},
}

// TestLostCommits creates one order for each situation and each payment method that fits it. It runs all orders
// partway, and then makes the database lose its recent commits. The shop then retries its requests before any
// background work has run. No operator intervenes.
func TestLostCommits(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		backup     backup
		noPassback bool
		right      int
	}{
		"no loss":                 {func(*world, *pgtest.Instance) func() { return func() {} }, false, 95},
		"promoted replica":        {makeReplica, false, 87},
		"pg_restore":              {makeDump, false, 87},
		"without passback_params": {makeDump, true, 79},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			primary := pgtest.Server(t)
			w := newWorld(t, primary.New(t))
			// The counts hold if every look-up ends in time. On a busy machine, one can exceed the default limit.
			w.served.Recovery.WithLookupTime(20 * time.Second)
			w.simulator.SetWalletRules(pspsim.WalletRules{OmitPassback: test.noPassback})
			cells := w.makeCells()
			for _, c := range cells {
				c.run(c.situation.kept)
			}
			lose := test.backup(w, primary)
			for _, c := range cells {
				c.run(c.situation.lost)
			}
			w.settle()
			require.Empty(t, w.queued, "every webhook is acknowledged before the loss")
			lose()
			for _, c := range cells {
				c.run(c.situation.after)
			}
			w.settle()
			require.GreaterOrEqual(t, w.score(cells)[right], test.right)

			w.importStatements()
			w.settle()
			err := (&reconciliation.Books{DB: w.db.Pool(t)}).Review(t.Context())
			require.NoError(t, err)
			if score := w.score(cells); !test.noPassback {
				require.Equal(t, len(cells), score[right]+score[cancelLost], "after the next statements")
			}
		})
	}
}

func (w *world) makeCells() []*cell {
	var cells []*cell
	for _, s := range situations {
		format := "order%04d"
		if s.longID {
			format = "7d444840-9dc0-41d1-b245-5ffdce74%04d"
		}
		for _, m := range methods {
			if !s.needsPage || m != card {
				cells = append(cells, &cell{world: w, situation: s, method: m, orderID: fmt.Sprintf(format, len(cells))})
			}
		}
	}
	require.Len(w.t, cells, 95)
	return cells
}

// score counts the outcomes of the test's orders (cells). It fails the test if an order was refunded too much, or was
// paid twice without a case that reports it.
func (w *world) score(cells []*cell) map[outcome]int {
	w.t.Helper()
	owner, score := w.db.Conn(w.t), map[outcome]int{}
	accounts := ledger.Group(w.simulator.Trades(), func(t pspsim.Trade) string { return t.Subject })
	all, err := ledger.ReadCases(w.t.Context(), owner)
	require.NoError(w.t, err)
	isReported := func(p *ledger.Payment) bool {
		return slices.ContainsFunc(all, func(c ledger.Case) bool { return ledger.Rules{Statements: true, Unmarked: true}.ReportsExcess(c, p) })
	}
	for _, c := range cells {
		result, cases := c.judge(owner, accounts[c.orderID])
		score[result]++
		line := fmt.Sprintf("%s (%s): %s, cases %v", c.situation.name, c.method.name, result, cases)
		switch {
		case result == overRefunded, result == paidTwice && (len(cases) == 0 || !slices.ContainsFunc(accounts[c.orderID].Payments, isReported)):
			w.t.Error(line)
		case result != right, len(cases) > 0:
			w.t.Log(line)
		}
	}
	w.t.Log("score:", score)
	return score
}

// importStatements reads each provider's statements of the days on which money moved.
func (w *world) importStatements() {
	w.t.Helper()
	w.simulator.Pass(72 * time.Hour)
	books := reconciliation.Books{DB: w.db.Pool(w.t)}
	for _, provider := range w.providers {
		days := map[time.Time]bool{}
		for _, entry := range w.simulator.Ledger() {
			year, month, day := entry.At.In(providers.Describe(provider.Name()).Zone).Date()
			days[time.Date(year, month, day, 0, 0, 0, 0, time.UTC)] = true
		}
		for _, day := range slices.SortedFunc(maps.Keys(days), time.Time.Compare) {
			if provider.Name() == twoctwop.provider {
				file := strings.NewReader(w.simulator.Settlement(day.Format(time.DateOnly), "CNY"))
				_, err := books.Import(w.t.Context(), file, file.Size(), day)
				require.NoError(w.t, err)
				continue
			}
			fetched, err := books.Fetch(w.t.Context(), []psp.Provider{provider}, day)
			require.NoError(w.t, err)
			for _, statement := range fetched {
				require.NoError(w.t, statement.Err)
			}
		}
	}
}
