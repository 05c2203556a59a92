package payments

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/money"
)

const (
	// minRecovery is the least length of a recovery window.
	minRecovery = 24 * time.Hour
	// lookupTime is the most that a look-up adds to a request. The sweep does the rest.
	lookupTime = 2 * time.Second
	// minSweepTime is the least that the sweep allows a look-up, which is many calls in a row.
	minSweepTime = 30 * time.Second
	// sweepWorkers is how many orders one server looks up at a time in the background.
	sweepWorkers = 4

	// Citus does not delegate a call whose only column is another function.
	trackRecoverySQL = `SELECT r.detected_at, coalesce(r.since, 'epoch'), r.swept_to, r.listed
  FROM payments.track_recovery(p_length => $1::interval, p_lists => $2::text[], p_node => $3::text) AS r`
	claimOrderLookupSQL = `SELECT l.merchant, l.order_id FROM payments.claim_order_lookup(p_node => $1::text) AS l`
	needsLookupSQL      = `SELECT payments.needs_lookup(p_merchant => $1::text, p_order_id => $2::text)`
)

// recoveryWindow is a row of payments.recoveries. DetectedAt is nil if no window is open.
type recoveryWindow struct {
	DetectedAt *time.Time `json:"detected_at"`
	Since      time.Time  `json:"since"`
	SweptTo    *string    `json:"swept_to"`
	Listed     []string   `json:"listed"`
	// node selects the Citus worker that has this window.
	node string
}

// Recover does all recovery work that is due. Outside a recovery window that is the heartbeat,
// and the look-ups that statements have asked for.
func (s *Service) Recover(ctx context.Context) error {
	if s.config.isCommand {
		return nil
	}
	var lists []eventList
	required := []string{}
	for _, account := range slices.Sorted(maps.Keys(s.accounts.Load().byName)) {
		for _, name := range s.ProvidersOf(account) {
			if list, ok := s.findEventList(account, name); ok {
				lists = append(lists, list)
				if list.required {
					required = append(required, list.name())
				}
			}
		}
	}
	nodes, err := s.layout.Nodes(ctx)
	if err != nil {
		return err
	}
	each := newGroup()
	for _, node := range nodes {
		each.Go(func() error { return s.recoverNode(ctx, node, lists, required) })
	}
	return errors.Join(each.Wait(), s.lookUpReferences(ctx))
}

func (s *Service) recoverNode(ctx context.Context, node string, lists []eventList, required []string) error {
	window := recoveryWindow{node: node}
	for first := true; first || window.SweptTo != nil; first = false {
		length := max(minRecovery, s.config.Checkout, s.config.TTL)
		err := s.db.QueryRow(ctx, trackRecoverySQL, length, required, node).Scan(&window.DetectedAt, &window.Since, &window.SweptTo, &window.Listed)
		if err != nil {
			return fmt.Errorf("track the recovery window: %w", err)
		}
	}

	workers := newGroup()
	for range sweepWorkers {
		workers.Go(func() error { return s.sweepOrders(ctx, node) })
		if window.DetectedAt == nil { // the queue is usually empty
			break
		}
	}
	err := workers.Wait()
	for _, list := range lists {
		bounded, cancel := limitWait(ctx, s.config.Deadline)
		s.awaitList(bounded, window, list)
		cancel()
	}
	return err
}

// newGroup runs calls concurrently, but one at a time under the simulated clock, where a run must be repeatable.
func newGroup() *errgroup.Group {
	group := new(errgroup.Group)
	if clock.Simulated {
		group.SetLimit(1)
	}
	return group
}

// limitWait bounds the wait for providers. A repeatable run must not depend on real time.
func limitWait(ctx context.Context, most time.Duration) (context.Context, context.CancelFunc) {
	if clock.Simulated {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, most)
}

func (s *Service) sweepOrders(ctx context.Context, node string) error {
	for {
		var merchant, orderID string
		err := s.settling.QueryRow(ctx, claimOrderLookupSQL, node).Scan(&merchant, &orderID)
		if errors.Is(err, pgx.ErrNoRows) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("claim the look-up of an order: %w", err)
		}
		if _, err := s.lookUp(ctx, orderLookup{merchant: merchant, orderID: orderID, within: max(s.config.Deadline, minSweepTime)}); err != nil {
			return err
		}
	}
}

// lookUpFirst runs a request, and once more after a look-up if SQL asks for one.
func (s *Service) lookUpFirst(ctx context.Context, merchant, orderID string, price money.Money, request func() (Result, error)) (Result, error) {
	result, err := request()
	if result.Outcome != Recovering || s.config.isCommand {
		return result, err
	}
	if _, err := s.lookUp(ctx, orderLookup{merchant: merchant, orderID: orderID, price: price, within: lookupTime}); err != nil {
		return Result{}, err
	}
	if result, err = request(); result.Outcome == Recovering {
		result.RetryAfter = lookupTime
	}
	return result, err
}

// lookUpUnknown looks up an order that the database lacks, if a recovery window is open. It
// tells whether the order is worth reading again.
func (s *Service) lookUpUnknown(ctx context.Context, merchant, orderID string) bool {
	var needed bool
	err := s.db.QueryRow(ctx, needsLookupSQL, merchant, orderID).Scan(&needed)
	if needed && !s.config.isCommand {
		_, err = s.lookUp(ctx, orderLookup{merchant: merchant, orderID: orderID, within: lookupTime})
	}
	if err != nil {
		s.log.WarnContext(ctx, "could not look up an unknown order", "order_id", orderID, "error", err)
	}
	return needed
}
