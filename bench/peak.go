package main

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

// drainTimeout is how long a trial waits for outstanding merchant webhooks before it fails.
const drainTimeout = 5 * time.Minute

// peakLoads are the arrival rates in percent of capacity, with the seconds measured in each round.
var peakLoads = []struct{ percent, seconds float64 }{{80, 15}, {100, 8}, {300, 8}}

// measurePeak finds the capacity of a flash sale, then runs it below, at and above that rate.
func measurePeak(ctx context.Context, s *suite.Suite) error {
	// Collect garbage less often. The simulator keeps every payment in memory, and scanning that heap would take CPU
	// time from the server.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	return withSale(ctx, s, func(w *sale) (err error) {
		capacity := s.Capacity
		if capacity == 0 {
			capacity, err = searchCapacity(func(rate float64) (bool, error) {
				t, err := w.runTrial(ctx, s, rate, 3, 0)
				return err == nil && t.isSustained(), err
			})
			if err != nil {
				return err
			}
		}
		s.Figure("peak", "capacity", capacity, "orders/s", "")
		trials := make([][]*trial, len(peakLoads))
		for round := range min(3, max(1, int(3*s.Scale))) {
			for i, l := range peakLoads {
				t, err := w.runTrial(ctx, s, capacity*l.percent/100, l.seconds, round)
				if err != nil {
					return err
				}
				trials[i] = append(trials[i], t)
			}
		}
		recordTrials(s, trials)
		return w.recordDatabase(ctx, s)
	})
}

// searchCapacity finds the highest rate that the server sustains. It doubles the rate until the server falls behind,
// and then bisects until the two bounds differ by at most an eighth.
func searchCapacity(sustains func(rate float64) (bool, error)) (float64, error) {
	var low, high float64
	for rate := 200.0; high == 0 || high-low > low/8; {
		if rate < 10 {
			return 0, fmt.Errorf("the machine does not sustain %.0f orders a second", high)
		}
		ok, err := sustains(rate)
		if err != nil {
			return 0, err
		}
		if ok {
			low = rate
		} else {
			high = rate
		}
		if rate = (low + high) / 2; high == 0 {
			rate = 2 * low
		}
	}
	return low, nil
}

// isSustained reports whether the server kept up with the trial's rate: at least 99 % of the buyers were served, and
// the median charge took at most twice the provider's latency.
func (t *trial) isSustained() bool {
	return t.percent(rejected)+t.percent(failed) <= 1 && t.latencies[charged].Millis(50) <= float64(2*providerLatency.Milliseconds())
}

// runTrial sends buyers at a fixed rate, however slowly the server responds, and then waits for their webhooks.
func (w *sale) runTrial(ctx context.Context, s *suite.Suite, rate, seconds float64, seed int) (*trial, error) {
	warmUp, window := 3*time.Second, s.Seconds(seconds) // the slowest buyer pays after 2.5 seconds
	if s.Quick {
		warmUp = 0
	}
	t, start := newTrial(), time.Now()
	buyers, buying := errgroup.WithContext(ctx)
	buyers.Go(func() error {
		time.Sleep(warmUp)
		t.first = t.takeSnapshot(s.Postgres.Work())
		time.Sleep(time.Until(start.Add(warmUp + window)))
		t.last, t.memory = t.takeSnapshot(s.Postgres.Work()), s.Postgres.ServerMemory()
		return nil
	})
	// Buyers keep arriving for a moment after the measurement ends, so that the final snapshot (t.last) is taken under
	// load.
	for number, offset := range load.Arrivals(rate, warmUp+window+warmUp/10, seed) {
		if buying.Err() != nil {
			break
		}
		time.Sleep(time.Until(start.Add(offset)))
		buyers.Go(func() error { return w.buy(buying, t, chooseBuyer(number), start.Add(offset)) })
	}
	if err := buyers.Wait(); err != nil {
		return nil, err
	}
	if err := t.drain(ctx); err != nil {
		return nil, err
	}
	s.Step("%.0f orders/s: %.0f charged/s (p50 %.0f ms), %.0f paid/s, %.0f confirmed/s, %.1f %% rejected, %.1f %% failed", rate,
		t.perSecond(charged), t.latencies[charged].Millis(50), t.perSecond(paid), t.perSecond(confirmed), t.percent(rejected), t.percent(failed))
	return t, nil
}

func (t *trial) drain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	for {
		unconfirmed, open := t.counts[paid].Load()-t.counts[confirmed].Load(), t.counts[leftOrder].Load()-t.counts[closedOrder].Load()
		if unconfirmed == 0 && open <= 0 {
			return ctx.Err()
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%d paid orders are not confirmed and %d expired ones not closed: %w", unconfirmed, open, ctx.Err())
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (t *trial) listFigures(atCapacity *trial) []report.Figure {
	work := t.last.work.Since(t.first.work)
	cores := func(used time.Duration) float64 { return used.Seconds() / t.last.at.Sub(t.first.at).Seconds() }
	return []report.Figure{
		{Name: "buyers arriving", Value: t.perSecond(arrived), Unit: "/s"},
		{Name: "successful charges", Value: t.perSecond(charged), Unit: "/s"},
		{Name: "the same, against capacity", Value: t.perSecond(charged) / max(1, atCapacity.perSecond(charged)), Unit: "×"},
		{Name: "orders paid", Value: t.perSecond(paid), Unit: "/s"},
		{Name: "orders confirmed, against paid", Value: t.perSecond(confirmed) / max(1, t.perSecond(paid)), Unit: "×"},
		{Name: "paid and unconfirmed, at the start", Value: t.first.counts[paid] - t.first.counts[confirmed], Unit: "orders"},
		{Name: "paid and unconfirmed, at the end", Value: t.last.counts[paid] - t.last.counts[confirmed], Unit: "orders"},
		{Name: "arrival to charge response, p50", Value: t.latencies[charged].Millis(50), Unit: "ms"},
		{Name: "arrival to charge response, p99", Value: t.latencies[charged].Millis(99), Unit: "ms"},
		{Name: "payment to confirmation, p50", Value: t.latencies[confirmed].Millis(50), Unit: "ms"},
		{Name: "payment to confirmation, p99", Value: t.latencies[confirmed].Millis(99), Unit: "ms"},
		{Name: "expiry to webhook, uncharged orders, p99", Value: t.latencies[closedOrder].Millis(99), Unit: "ms"},
		{Name: "buyers rejected with 503 and Retry-After", Value: t.percent(rejected), Unit: "%"},
		{Name: "arrival to 503, p50", Value: t.latencies[rejected].Millis(50), Unit: "ms"},
		{Name: "buyers with another failure", Value: t.percent(failed), Unit: "%"},
		{Name: "server memory, at the end", Value: float64(t.memory) / 1e6, Unit: "MB"},
		{Name: "cores used by PostgreSQL", Value: cores(work.Database)},
		{Name: "cores used by the server", Value: cores(work.Server)},
		{Name: "cores used by buyers, provider and shop", Value: cores(work.Own)},
	}
}

// recordTrials records each figure's median and range over the rounds. trials is indexed by load, then by round.
func recordTrials(s *suite.Suite, trials [][]*trial) {
	for i, rounds := range trials {
		var figures []report.Figure
		values := map[string][]float64{}
		for round, t := range rounds {
			figures = t.listFigures(trials[1][round])
			for _, f := range figures {
				values[f.Name] = append(values[f.Name], f.Value)
			}
		}
		for _, f := range figures {
			all := values[f.Name]
			f.Experiment, f.Column, f.Note = "peak", fmt.Sprintf("%g %%", peakLoads[i].percent), "median and range of the rounds"
			f.Value, f.Interval = report.Median(all), []float64{slices.Min(all), slices.Max(all)}
			s.Record(f)
		}
	}
}

// recordDatabase records which SQL functions took the most time, and the share of abandoned charges that are still
// open.
func (w *sale) recordDatabase(ctx context.Context, s *suite.Suite) error {
	return w.db.With(ctx, func(conn *pgx.Conn) error {
		rows, _ := conn.Query(ctx, `(SELECT 'SQL time in ' || coalesce(substring(query FROM '(?:payments|guard)\.\w+'), 'other statements'),
        100 * sum(total_exec_time) / sum(sum(total_exec_time)) OVER (), sum(calls) || ' calls; includes lock waits'
   FROM pg_stat_statements JOIN pg_database AS d ON d.oid = dbid
  WHERE d.datname = current_database() AND userid <> current_user::regrole GROUP BY 1 ORDER BY 2 DESC LIMIT 6)
UNION ALL
SELECT 'abandoned charges still open', coalesce(100 * avg((status = 'pending')::int), 0), 'of ' || count(*) || ', at the end of the run'
  FROM payments.charges WHERE status <> 'succeeded'`)
		f := report.Figure{Experiment: "peak", Unit: "%"}
		if _, err := pgx.ForEachRow(rows, []any{&f.Name, &f.Value, &f.Note}, func() error { s.Record(f); return nil }); err != nil {
			return fmt.Errorf("read the statement statistics: %w", err)
		}
		return nil
	})
}
