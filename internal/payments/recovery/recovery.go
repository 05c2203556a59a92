// Package recovery finds the payments and refunds that the database lost in a failover or restore. It asks the
// providers, and hands what they report to package payments. The functions in sql/payments/recovery decide when it runs.
package recovery

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/database/citus"
	"github.com/payonce/payonce/internal/payments"
)

const (
	// minRecovery is the minimum length of a recovery window.
	minRecovery = 24 * time.Hour
	// minSweepTime is the minimum timeout for looking up one order in the background, which may take several provider
	// calls in a row.
	minSweepTime = 30 * time.Second
	// sweepWorkers limits the concurrent background look-ups of one server, per database node. It is small because the
	// look-ups share a rate limit with the reconciler, whose provider calls would queue behind them.
	sweepWorkers = 4
	// tick is how often a server verifies that the database still has its latest writes (see Witness). During a
	// recovery window, the server also looks for recovery work on every tick. Outside a window, it does so once in
	// idleTicks ticks.
	tick      = time.Second
	idleTicks = 10

	// trackRecoverySQL selects several columns on purpose. Citus does not send a query to a worker if its only output
	// column is a function call.
	trackRecoverySQL = `SELECT r.detected_at, coalesce(r.since, 'epoch'), r.swept_to, r.listed, r.narrowed_at
  FROM payments.track_recovery(p_length => $1::interval, p_lists => $2::text[], p_optional => $3::text[], p_node => $4::text) AS r`
	claimOrderLookupSQL = `SELECT l.merchant, l.order_id FROM payments.claim_order_lookup(p_node => $1::text) AS l`
)

// Recovery does the recovery work of one server.
type Recovery struct {
	id      string
	service *payments.Service
	witness *Witness // nil in a command
	layout  *citus.Layout
	lists   eventLists
	pacers  sync.Map // of *pacer, by PROVIDER/ACCOUNT
	log     *slog.Logger
	listLag *time.Duration // nil: each provider's own

	// lookupTime is payments.LookupTime, except in tests.
	lookupTime time.Duration

	// windowSeenAt is when this server last saw a recovery window that was open for all orders. A window that has been
	// narrowed to the accounts and orders that are still unchecked does not count.
	windowSeenAt atomic.Pointer[time.Time]
}

// New creates a Recovery without calling the database.
func New(service *payments.Service, log *slog.Logger) *Recovery {
	return &Recovery{id: rand.Text(), service: service, layout: citus.NewLayout(service.Database(), log), log: log, lookupTime: payments.LookupTime}
}

// WithWitness makes r run the given Witness's periodic check for lost commits. Pass the Witness that the payment
// service has in payments.Config.Witness.
func (r *Recovery) WithWitness(witness *Witness) *Recovery {
	r.witness = witness
	return r
}

// WithListLag sets how long recovery waits for an event to appear in a provider's event list. It replaces every
// provider's own value, so that tests need not wait. Never use it with a real provider: if the wait is too short, a
// card can be debited twice.
func (r *Recovery) WithListLag(lag time.Duration) *Recovery {
	r.listLag = &lag
	return r
}

// WithLookupTime replaces payments.LookupTime as the limit on waiting for a look-up, so that a test's result does not
// depend on the speed of the machine.
func (r *Recovery) WithLookupTime(limit time.Duration) *Recovery {
	r.lookupTime = limit
	return r
}

// lossWindow is a row of payments.recoveries. DetectedAt is nil if no window is open.
type lossWindow struct {
	DetectedAt *time.Time `json:"detected_at"`
	Since      time.Time  `json:"since"`
	SweptTo    *string    `json:"swept_to"`
	Listed     []string   `json:"listed"`
	Awaited    []string   `json:"awaited"`
	NarrowedAt *time.Time `json:"narrowed_at"`
	// node selects the Citus worker that has this window.
	node string
}

func (r *Recovery) noteWindow(seen bool) {
	if seen {
		r.windowSeenAt.Store(new(time.Now()))
	}
}

// isActive reports whether a recovery window was seen open within the last five ticks.
func (r *Recovery) isActive() bool {
	seenAt := r.windowSeenAt.Load()
	return seenAt != nil && time.Since(*seenAt) < 5*tick
}

// CheckIn writes the server's heartbeat. After a restart of the database, it also checks whether this server's latest
// commits survived, and records the result in the database.
func (r *Recovery) CheckIn(ctx context.Context) error {
	if r.witness == nil {
		return nil
	}
	state, err := r.witness.checkIn(ctx)
	r.noteWindow(state == windowOpen || state == windowProvisional)
	return err
}

// Run does the recovery work until ctx ends. It runs three kinds of jobs independently: checking for lost commits,
// reading the providers' event lists and querying the providers about payments. A backlog of queries therefore does
// not hold up the other two.
func (r *Recovery) Run(ctx context.Context) {
	if r.witness != nil {
		r.witness.regular.Store(true)
	}
	jobs := jobs{log: r.log}
	defer jobs.all.Wait()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for n := 0; ctx.Err() == nil; n++ {
		jobs.start(ctx, "check in", func() error { return r.CheckIn(ctx) })
		if n%idleTicks == 0 || r.isActive() {
			jobs.start(ctx, "track", func() error { return r.startWork(ctx, &jobs) })
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
}

func (r *Recovery) startWork(ctx context.Context, jobs *jobs) error {
	// Check for lost commits before r.track writes a heartbeat. After a loss, recovery searches for payments from the
	// time of the newest heartbeat in the database. A heartbeat written after the loss would make that search start
	// too late, and miss the lost payments.
	if r.witness != nil {
		if err := r.witness.CheckInIfOverdue(ctx); err != nil {
			return err
		}
	}
	nodes, err := r.layout.Nodes(ctx)
	for _, node := range nodes {
		jobs.start(ctx, "track "+node, func() error {
			window, lists, err := r.track(ctx, node)
			if err != nil {
				return err
			}
			for _, list := range lists {
				r.startList(window, list)
			}
			for n := range window.countSweepWorkers() {
				jobs.start(ctx, fmt.Sprint("sweep ", node, n), func() error { return r.sweepOrders(ctx, node) })
			}
			return nil
		})
	}
	jobs.start(ctx, "statement lines", func() error { return r.lookUpReferences(ctx) })
	return err
}

// jobs runs background jobs, at most one with the same name at a time. If a job fails repeatedly, only its first
// failure is logged.
type jobs struct {
	all              sync.WaitGroup
	running, failing sync.Map
	log              *slog.Logger
}

func (j *jobs) start(ctx context.Context, name string, job func() error) {
	if _, running := j.running.LoadOrStore(name, true); running {
		return
	}
	j.all.Go(func() {
		defer j.running.Delete(name)
		if err := job(); err == nil || ctx.Err() != nil {
			j.failing.Delete(name)
		} else if _, logged := j.failing.LoadOrStore(name, true); !logged {
			j.log.ErrorContext(ctx, "could not check for lost commits, will retry", "job", name, "error", err)
		}
	})
}

// Recover does all recovery work that is due, and returns when it is done. Two jobs run even outside a recovery
// window: writing the heartbeat, and querying the payments and refunds that a provider's statement lists but the
// database lacks.
func (r *Recovery) Recover(ctx context.Context) error {
	if err := r.CheckIn(ctx); err != nil {
		return err
	}
	nodes, err := r.layout.Nodes(ctx)
	if err != nil {
		return err
	}
	each := newGroup()
	for _, node := range nodes {
		each.Go(func() error { return r.recoverNode(ctx, node) })
	}
	return errors.Join(each.Wait(), r.lookUpReferences(ctx))
}

func (r *Recovery) recoverNode(ctx context.Context, node string) error {
	window, lists, err := r.track(ctx, node)
	if err != nil {
		return err
	}
	workers := newGroup()
	for range window.countSweepWorkers() {
		workers.Go(func() error { return r.sweepOrders(ctx, node) })
	}
	err = workers.Wait()
	for _, list := range lists {
		bounded, cancel := limitWait(ctx, r.service.Policy().Deadline)
		awaitReading(bounded, r.startList(window, list))
		cancel()
	}
	return err
}

// track checks whether a database node has an open recovery window. If so, it queues a provider look-up for each order
// that may have a lost payment. It returns the window, and the provider accounts whose events recovery must read.
//
// track also stores the current time as the heartbeat. If commits are lost later, recovery searches for payments made
// since the last heartbeat. track does not store it while a window applies to all orders. It resumes when the window
// ends, or is narrowed to the accounts and orders that are still unchecked.
func (r *Recovery) track(ctx context.Context, node string) (lossWindow, []eventList, error) {
	lists, names := r.listEventLists(), map[bool][]string{true: {}, false: {}}
	for _, list := range lists {
		names[list.required] = append(names[list.required], list.name())
	}
	window := lossWindow{node: node}
	for first := true; first || window.SweptTo != nil; first = false {
		length := max(minRecovery, r.service.Policy().Checkout, r.service.Policy().TTL)
		err := r.service.Database().QueryRow(ctx, trackRecoverySQL, length, names[true], names[false], node).
			Scan(&window.DetectedAt, &window.Since, &window.SweptTo, &window.Listed, &window.NarrowedAt)
		if err != nil {
			return window, nil, fmt.Errorf("track the recovery window: %w", err)
		}
	}
	r.noteWindow(window.DetectedAt != nil && window.NarrowedAt == nil)
	if window.DetectedAt == nil {
		return window, nil, nil
	}
	return window, lists, nil
}

func (w lossWindow) countSweepWorkers() int {
	if w.DetectedAt == nil { // the queue is usually empty
		return 1
	}
	return sweepWorkers
}

// newGroup returns a group that runs calls concurrently. Under the simulated clock it runs one at a time, because a
// simulation must be repeatable.
func newGroup() *errgroup.Group {
	group := new(errgroup.Group)
	if clock.Simulated {
		group.SetLimit(1)
	}
	return group
}

// limitWait is context.WithTimeout, except that it sets no timeout under the simulated clock. A simulation must not
// depend on real time.
func limitWait(ctx context.Context, most time.Duration) (context.Context, context.CancelFunc) {
	if clock.Simulated {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, most)
}

func (r *Recovery) sweepOrders(ctx context.Context, node string) error {
	for {
		var merchant, orderID string
		err := r.service.PatientDatabase().QueryRow(ctx, claimOrderLookupSQL, node).Scan(&merchant, &orderID)
		if errors.Is(err, pgx.ErrNoRows) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("claim the look-up of an order: %w", err)
		}
		order := orderLookup{merchant: merchant, orderID: orderID, cause: forSweep, within: max(r.service.Policy().Deadline, minSweepTime)}
		if _, err := r.lookUp(ctx, order); err != nil {
			return err
		}
	}
}
