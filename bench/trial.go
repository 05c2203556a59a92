package main

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

// drainTimeout is how long a trial waits for outstanding merchant webhooks before it fails.
const drainTimeout = 5 * time.Minute

// medianLimit is the most milliseconds that the median buyer may wait at capacity: twice the provider's latency.
const medianLimit = float64(2 * providerLatency / time.Millisecond)

// event is a step in the life of an order.
type event int

const (
	arrived     event = iota
	charged           // the charge was created, so the buyer can pay
	chargedLate       // the same, for a buyer who arrived in the last quarter of the trial
	rejected          // 503 or order_busy
	failed            // another 5xx, or no response in time
	paid              // the buyer paid at the provider
	confirmed         // the shop got the confirmation webhook
	leftOrder         // the buyer abandoned the order before charging it
	closedOrder
	eventKinds
)

// trial counts the events of the buyers who arrive in one period, at one rate.
type trial struct {
	counts    [eventKinds]atomic.Int64
	latencies [eventKinds]*load.Recorder
	// first and last are taken at the start and at the end of the measured window, which follows a warm-up.
	first, last snapshot
	// late is when the last quarter of the window begins.
	late   time.Time
	memory int
	// wal is the number of bytes that all of the trial's buyers caused.
	wal        int64
	hasGivenUp bool
}

type snapshot struct {
	at     time.Time
	counts [eventKinds]float64
	work   load.Work
}

func newTrial() *trial {
	t := &trial{}
	for e := range t.latencies {
		t.latencies[e] = load.NewRecorder()
	}
	return t
}

func (t *trial) record(e event, since time.Time) {
	t.latencies[e].Record(time.Since(since))
	t.counts[e].Add(1)
	if e == charged && since.After(t.late) {
		t.record(chargedLate, since)
	}
}

func (t *trial) takeSnapshot(work load.Work) snapshot {
	taken := snapshot{at: time.Now(), work: work}
	for e := range taken.counts {
		taken.counts[e] = float64(t.counts[e].Load())
	}
	return taken
}

// perSecond is the rate of an event within the window.
func (t *trial) perSecond(e event) float64 {
	return (t.last.counts[e] - t.first.counts[e]) / t.last.at.Sub(t.first.at).Seconds()
}

// percent returns how often an event occurred, as a percentage of all arrivals.
func (t *trial) percent(e event) float64 {
	return 100 * float64(t.counts[e].Load()) / float64(t.counts[arrived].Load())
}

// isSustained reports whether the server kept up with the trial's rate: at least 99 % of the buyers were served, and
// the median charge was within medianLimit. A growing queue shows first in the late buyers' median.
func (t *trial) isSustained() bool {
	median := max(t.latencies[charged].Millis(50), t.latencies[chargedLate].Millis(50))
	return !t.hasGivenUp && t.percent(rejected)+t.percent(failed) <= 1 && median <= medianLimit
}

// isHopeless reports whether a trial with that many buyers in all is far past its limits.
func (t *trial) isHopeless(buyers int) bool {
	lost := t.counts[rejected].Load() + t.counts[failed].Load()
	return 100*lost > int64(buyers) || t.latencies[charged].Millis(50) > 2*medianLimit
}

// trialPlan describes a trial.
type trialPlan struct {
	install       installer
	checkout      checkout
	rate, seconds float64
	// mayGiveUp ends the trial once it is hopeless, which a search needs no figures of.
	mayGiveUp bool
}

// run measures the plan on a new database and server, so that no earlier trial leaves work behind.
func (p trialPlan) run(ctx context.Context, s *suite.Suite) (t *trial, err error) {
	err = withSale(ctx, s, p.install, p.checkout, func(w *sale) (err error) {
		t, err = w.sendBuyers(ctx, s, p)
		return err
	})
	return t, err
}

// sendBuyers sends buyers at a fixed rate, however slowly the server responds, and then waits for their webhooks.
func (w *sale) sendBuyers(ctx context.Context, s *suite.Suite, p trialPlan) (*trial, error) {
	warmUp, window := 3*time.Second, s.Seconds(p.seconds) // the slowest buyer pays after 2.5 seconds
	if s.Quick {
		warmUp = 0
	}
	walBefore, err := queryNumber(ctx, w.db, walPosition)
	if err != nil {
		return nil, err
	}
	t, start := newTrial(), time.Now()
	t.late = start.Add(warmUp + window*3/4)
	buyers, buying := errgroup.WithContext(ctx)
	givenUp := make(chan struct{})
	buyers.Go(func() error {
		time.Sleep(warmUp)
		t.first = t.takeSnapshot(s.Postgres.Work())
		select {
		case <-time.After(window):
		case <-givenUp:
		}
		t.last, t.memory = t.takeSnapshot(s.Postgres.Work()), s.Postgres.ServerMemory()
		return nil
	})
	// Buyers keep arriving for a moment after the measurement ends, so that the final snapshot (t.last) is taken under
	// load.
	arrivals := load.Arrivals(p.rate, warmUp+window+warmUp/10, 0)
	for number, offset := range arrivals {
		t.hasGivenUp = p.mayGiveUp && offset > warmUp && number%50 == 0 && t.isHopeless(len(arrivals))
		if t.hasGivenUp || buying.Err() != nil {
			close(givenUp)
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
	s.Step("%.0f orders/s: %.0f charged/s (p50 %.0f ms), %.0f paid/s, %.0f confirmed/s, %.1f %% rejected, %.1f %% failed",
		p.rate, t.perSecond(charged), t.latencies[charged].Millis(50), t.perSecond(paid), t.perSecond(confirmed),
		t.percent(rejected), t.percent(failed))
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

func (t *trial) listFigures() []report.Figure {
	work, window := t.last.work.Since(t.first.work), t.last.at.Sub(t.first.at).Seconds()
	served := max(1, window*(t.perSecond(arrived)-t.perSecond(rejected)-t.perSecond(failed)))
	allServed := max(1, t.counts[arrived].Load()-t.counts[rejected].Load()-t.counts[failed].Load())
	ownShare := 100 * float64(work.Own) / float64(max(1, work.Own+work.Server+work.Database))
	return []report.Figure{
		{Name: "buyers arriving", Value: t.perSecond(arrived), Unit: "/s"},
		{Name: "successful charges", Value: t.perSecond(charged), Unit: "/s"},
		{Name: "buyers told to retry later", Value: t.percent(rejected), Unit: "%"},
		{Name: "buyers with another failure", Value: t.percent(failed), Unit: "%"},
		{Name: "arrival to charge response, p50", Value: t.latencies[charged].Millis(50), Unit: "ms"},
		{Name: "arrival to charge response, p99", Value: t.latencies[charged].Millis(99), Unit: "ms"},
		{Name: "payment to confirmation, p99", Value: t.latencies[confirmed].Millis(99), Unit: "ms"},
		{Name: "server memory, at the end", Value: float64(t.memory) / 1e6, Unit: "MB"},
		{Name: "cores used by PostgreSQL", Value: work.Database.Seconds() / window},
		{Name: "PostgreSQL's CPU time per served buyer", Value: 1e3 * work.Database.Seconds() / served, Unit: "ms"},
		{Name: "the server's CPU time per served buyer", Value: 1e3 * work.Server.Seconds() / served, Unit: "ms"},
		{Name: "WAL per served buyer", Value: float64(t.wal) / 1e3 / float64(allServed), Unit: "kB"},
		{Name: "the simulator's share of all CPU time, with buyers and shop", Value: ownShare, Unit: "%"},
	}
}

// recordTrials records each figure's median and range over trials of the same kind.
func recordTrials(s *suite.Suite, experiment, column string, trials ...*trial) {
	for i, f := range trials[0].listFigures() {
		var all []float64
		for _, t := range trials {
			all = append(all, t.listFigures()[i].Value)
		}
		f.Experiment, f.Column, f.Note = experiment, column, "median and range of the trials"
		f.Value, f.Interval = report.Median(all), []float64{slices.Min(all), slices.Max(all)}
		s.Record(f)
	}
}
