//go:build slow

package growth

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/tier"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

var only = flag.String("calls", "", "measure only the calls whose name matches this pattern")

const (
	// A call may read allowedGrowth times as many buffers at the larger size, or else fewBuffers: one more level in each
	// index can double a small count.
	allowedGrowth = 1.5
	fewBuffers    = 100
	// plainPage is the most buffers for a page of 100 plainly paid orders.
	plainPage = 500
	// busyPage is the most buffers for a page of 20 among 3,000 processing orders.
	busyPage = 500
)

// caps are for the calls that stop reading at a limit which the smaller size does not reach. The first match applies.
var caps = []struct {
	calls   *regexp.Regexp
	buffers int
}{
	// A scan reads up to 2,000 orders or cases, or 5,000 charges, and a total looks at 1,000 disputes.
	{regexp.MustCompile(`^/console/(orders|payments|cases\?resolved at)`), 30_000},
	// A scan reads up to 1,000 refunds, or the index entries of a year to find the failed ones.
	{regexp.MustCompile(`^/console/refunds`), 1_500},
	// A refund's page reads about 120 buffers, and up to 55 more on a connection's first calls.
	{regexp.MustCompile(`^/console/refund\?`), 200},
	// A filter on keys passes over up to 100,000 keys, at most four times. listKeySearches shows that it stops.
	{regexp.MustCompile(`^/console/keys\?(q=|route=|status=|state=completed)`), 400_000},
	{regexp.MustCompile(`^1,000 keys`), 4_000},
	// The list of keys stops after 10,000 keys, and a search for a key after 5,000 charges and 5,000 refunds.
	{regexp.MustCompile(`^/console/keys`), 45_000},
	{regexp.MustCompile(`^/console/(key\?|search)`), 8_000},
	// For each provider, a day reads the movements of 17 days, in whole ranges of 128 pages.
	{regexp.MustCompile(`^/console/statements\?day`), 4_000},
	// guard.stats reads up to 4,096 pages, and the doctor up to 10,000 of each table with a counter.
	{regexp.MustCompile(`^(GET /metrics|/console/live)`), 6_000},
	{regexp.MustCompile(`^/console/upkeep`), 30_000},
}

// The planner's statistics, in the order in which a shop goes through them.
var statistics = []struct{ name, sql string }{
	{"stale", "SELECT"},
	{"missing", `
		DELETE FROM pg_statistic WHERE starelid IN (SELECT relid FROM pg_stat_user_tables);
		UPDATE pg_class SET reltuples = -1, relpages = 0
		 WHERE relnamespace IN ('payments'::regnamespace, 'guard'::regnamespace) AND relkind IN ('r', 'i')`},
	{"fresh", "SET default_statistics_target = 20; ANALYZE"},
}

// TestCostsStayFlat compares the buffers that each call reads at two sizes, ten times apart. With -v it prints them.
func TestCostsStayFlat(t *testing.T) {
	for _, orders := range []int{3_000, 30_000} {
		if tier.Includes(orders == 3_000) {
			t.Run(fmt.Sprint(orders), func(t *testing.T) { compareSizes(t, orders) })
		}
	}
}

func compareSizes(t *testing.T, orders int) {
	// Both shops sell at the same rate, and have done so for longer than the 30 days that the console adds up. The
	// summaries need a whole number of quarters of an hour.
	step := (45 * 24 * time.Hour / time.Duration(orders/seedOrders)).Round(15 * time.Minute)
	names, small := measure(t, orders, step)
	_, large := measure(t, 10*orders, step)
	var table strings.Builder
	for _, name := range names {
		limit := fewBuffers
		for _, stated := range slices.Backward(caps) {
			if stated.calls.MatchString(name) {
				limit = stated.buffers
			}
		}
		fmt.Fprintf(&table, "\n%-55s", name)
		for i, state := range statistics {
			before, after := small[name][i], large[name][i]
			fmt.Fprintf(&table, " | %6d %6d", before, after)
			if after > max(limit, int(allowedGrowth*float64(before))) {
				t.Errorf("%s grows from %d to %d buffers with %s statistics", name, before, after, state.name)
			}
			if strings.HasPrefix(name, "GET /v1/orders") && strings.HasSuffix(name, " of plain") {
				assert.LessOrEqual(t, after, plainPage, name)
			}
			if strings.HasSuffix(name, " that is paid") {
				assert.LessOrEqual(t, after, large[withoutStatus][i], name)
			}
			if strings.HasSuffix(name, " of busy") {
				assert.LessOrEqual(t, after, busyPage, name)
			}
		}
	}
	t.Logf("buffers at %d and %d orders, with stale, missing and fresh statistics:%s", orders, 10*orders, &table)
}

// measure returns the names of all calls, and the buffers that each reads with each state of the statistics.
func measure(t *testing.T, orders int, step time.Duration) (names []string, buffers map[string][]int) {
	s := openShop(t)
	s.grow(orders, step)
	calls := slices.Concat(s.listAPICalls(), s.listConsoleCalls(), s.listKeySearches(), s.listBackgroundCalls(),
		s.listPaymentStatuses())
	calls = slices.DeleteFunc(calls, func(c call) bool { return !regexp.MustCompile(*only).MatchString(c.name) })
	buffers = map[string][]int{}
	for _, c := range calls {
		names = append(names, c.name)
	}
	for _, state := range statistics {
		s.exec(state.sql)
		for _, c := range calls {
			do := c.prepare()
			before := s.countBuffers()
			s.scans.Store(0)
			do()
			buffers[c.name] = append(buffers[c.name], (s.countBuffers()-before)/max(1, int(s.scans.Load())))
		}
	}
	return names, buffers
}
