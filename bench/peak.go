package main

import (
	"cmp"
	"context"
	"fmt"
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

// saleLoad is an arrival rate in percent of capacity, with the seconds measured in each round.
type saleLoad struct{ percent, seconds float64 }

var peakLoads = []saleLoad{{80, 10}, {100, 6}, {300, 6}}

// The names of the figures that the pages quote outside the table of a sale.
const (
	figureDatabaseTime = "PostgreSQL's CPU time per buyer"
	figureServerTime   = "the server's CPU time per buyer"
	figureWAL          = "WAL per buyer"
)

// measurePeak runs a flash sale below, at and above its capacity. comparedRelease then gets the same buyers.
func measurePeak(ctx context.Context, s *suite.Suite) error {
	searched, _ := s.Result.Figure("capacity", figureCapacity, columnGuard)
	capacity, rounds := cmp.Or(s.Capacity, searched.Value), scaleRounds(s, 2)
	err := withSale(ctx, s, installCurrent, stripeElement, func(w *sale) (err error) {
		if capacity == 0 {
			if capacity, err = w.findCapacity(ctx, s, 0); err != nil {
				return err
			}
		}
		s.Figure("peak", figureCapacity, capacity, "orders/s", "")
		if err := w.runLoads(ctx, s, "peak", "", peakLoads, capacity, rounds); err != nil {
			return err
		}
		return w.recordDatabase(ctx, s)
	})
	if err != nil || s.Quick {
		return err
	}
	return withSale(ctx, s, installReleaseWithKey, stripeElement, func(w *sale) error {
		return w.runLoads(ctx, s, "peak", releasedPrefix, peakLoads, capacity, rounds)
	})
}

// measureAlipay finds the capacity of a flash sale with QR codes, and runs it once below and at that rate. A higher
// rate would overload the simulator, which signs every response.
func measureAlipay(ctx context.Context, s *suite.Suite) error {
	return withSale(ctx, s, installCurrent, alipayCode, func(w *sale) (err error) {
		capacity := s.Capacity
		if capacity == 0 {
			stripe, _ := s.Result.Figure("capacity", figureCapacity, columnGuard)
			if capacity, err = w.findCapacity(ctx, s, stripe.Value/nearStep); err != nil {
				return err
			}
		}
		s.Figure("alipay", figureCapacity, capacity, "orders/s", "")
		return w.runLoads(ctx, s, "alipay", "", peakLoads[:2], capacity, 1)
	})
}

// nameLoad returns the column of a load's figures.
func nameLoad(percent float64) string { return fmt.Sprintf("%g %%", percent) }

// scaleRounds returns n, or fewer in a shortened run.
func scaleRounds(s *suite.Suite, n int) int { return min(n, max(1, int(float64(n)*s.Scale))) }

// runLoads runs rounds of the loads, and records a column for each. A column's name starts with prefix.
func (w *sale) runLoads(
	ctx context.Context, s *suite.Suite, experiment, prefix string, loads []saleLoad, capacity float64, rounds int,
) error {
	trials := make([][]*trial, len(loads))
	for round := range rounds {
		for i, l := range loads {
			t, err := w.runTrial(ctx, s, capacity*l.percent/100, l.seconds, round)
			if err != nil {
				return err
			}
			trials[i] = append(trials[i], t)
		}
	}
	recordTrials(s, experiment, prefix, trials)
	return nil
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
	walBefore, err := queryNumber(ctx, w.db, walPosition)
	if err != nil {
		return nil, err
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
	if t.wal, err = queryNumber(ctx, w.db, walPosition+" - $1", walBefore); err != nil {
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
	millisPerBuyer := func(used time.Duration) float64 { return 1e3 * cores(used) / max(1, t.perSecond(arrived)) }
	return []report.Figure{
		{Name: "buyers arriving", Value: t.perSecond(arrived), Unit: "/s"},
		{Name: "successful charges", Value: t.perSecond(charged), Unit: "/s"},
		{Name: "the same, against capacity", Value: t.perSecond(charged) / max(1, atCapacity.perSecond(charged)), Unit: "×"},
		{Name: "orders paid", Value: t.perSecond(paid), Unit: "/s"},
		{Name: "charges abandoned", Value: t.perSecond(leftCharge), Unit: "/s"},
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
		{Name: figureDatabaseTime, Value: millisPerBuyer(work.Database), Unit: "ms"},
		{Name: figureServerTime, Value: millisPerBuyer(work.Server), Unit: "ms"},
		{Name: figureWAL, Value: float64(t.wal) / 1e3 / float64(t.counts[arrived].Load()), Unit: "kB"},
	}
}

// recordTrials records each figure's median and range over the rounds. trials is indexed by load, then by round.
func recordTrials(s *suite.Suite, experiment, prefix string, trials [][]*trial) {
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
			f.Experiment, f.Column = experiment, prefix+nameLoad(peakLoads[i].percent)
			f.Note = "median and range of the rounds"
			f.Value, f.Interval = report.Median(all), []float64{slices.Min(all), slices.Max(all)}
			s.Record(f)
		}
	}
}

// recordDatabase records which SQL functions took the most time.
func (w *sale) recordDatabase(ctx context.Context, s *suite.Suite) error {
	return w.db.With(ctx, func(conn *pgx.Conn) error {
		rows, _ := conn.Query(ctx, `SELECT 'SQL time in ' || coalesce(substring(query FROM '(?:payments|guard)\.\w+'), 'other statements'),
        100 * sum(total_exec_time) / sum(sum(total_exec_time)) OVER (), sum(calls) || ' calls; includes lock waits'
   FROM pg_stat_statements JOIN pg_database AS d ON d.oid = dbid
  WHERE d.datname = current_database() AND userid <> current_user::regrole GROUP BY 1 ORDER BY 2 DESC LIMIT 6`)
		f := report.Figure{Experiment: "peak", Unit: "%"}
		if _, err := pgx.ForEachRow(rows, []any{&f.Name, &f.Value, &f.Note}, func() error { s.Record(f); return nil }); err != nil {
			return fmt.Errorf("read the statement statistics: %w", err)
		}
		return nil
	})
}
