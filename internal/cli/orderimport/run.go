package orderimport

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/statements"
	"github.com/payonce/payonce/internal/timeouts"
)

const (
	// retries is how often a provider call that gave no status is repeated.
	retries = 2
	// capacity is what the orders that are under way may weigh together. See weigh.
	capacity = 100_000
	// maxUnreported is how many orders may overtake one that is slow. They wait to be reported in the file's order.
	maxUnreported = 1000
	// stopGrace is how long the orders that are under way may go on after a stop, so that their calls are not wasted.
	stopGrace = 5 * time.Second
)

// Service is the part of *payments.Service that an import uses.
type Service interface {
	ImportOrder(context.Context, []payments.ImportRequest, payments.ImportOptions) (payments.ImportResult, error)
	InstallationID(context.Context) (string, error)
	QueriesPerSecond(provider string) int
}

// Import imports files for one merchant.
type Import struct {
	Service  Service
	DB       *pgxpool.Pool
	Merchant string
	// DryRun asks the providers and reports the same results, but changes nothing.
	DryRun bool
}

// Result is what became of one order's rows.
type Result struct {
	OrderID  string
	Rows     int
	Failures []Failure
	// Order is zero if no row was stored.
	Order payments.ImportedOrder
	// IsEarlier means that an import which was stopped had stored the order, so no provider was asked.
	IsEarlier bool
}

// Failure is a row that was not stored.
type Failure struct {
	Place statements.Place
	Cause error
}

// Run imports a file, and reports its orders in the sequence of their first rows. If it returns an error, another Run
// with the same file continues where this one stopped.
func (i Import) Run(ctx context.Context, file *File, report func(Result) error) error {
	saved := &progress{db: i.DB, merchant: i.Merchant, fileHash: file.hash}
	if err := saved.readPage(ctx, 0); err != nil {
		return err
	}
	// The service keeps this ID. Otherwise all first orders would read it at once, and could time out for a connection.
	if _, err := i.Service.InstallationID(ctx); err != nil {
		return err
	}
	if len(saved.ahead) == 0 {
		if err := i.checkUnits(ctx, file.samples); err != nil {
			return err
		}
	}
	// Each order has a channel that gets its result, or is closed without one if the order was interrupted.
	results := make(chan chan Result, maxUnreported)
	group, starting := errgroup.WithContext(ctx)
	working, stopWork := context.WithCancel(context.WithoutCancel(ctx))
	defer stopWork()
	defer context.AfterFunc(starting, func() { time.AfterFunc(timeouts.Scale(stopGrace), stopWork) })()

	group.Go(func() error {
		defer close(results)
		underWay := semaphore.NewWeighted(capacity)
		return file.orders.forEachGroup(starting, func(rows []row) error {
			order, isSaved, err := saved.find(starting, rows[0])
			result, weight := make(chan Result, 1), i.weigh(rows)
			if err != nil {
				return err
			} else if isSaved {
				result <- Result{OrderID: rows[0].Charge.OrderID, Rows: len(rows), Order: order, IsEarlier: true}
			} else if err := underWay.Acquire(starting, weight); err != nil {
				return err
			} else {
				group.Go(func() error {
					defer underWay.Release(weight)
					defer close(result)
					return i.importOrder(working, saved, rows, result)
				})
			}
			results <- result
			return nil
		})
	})
	var unreported error
	for result := range results {
		if r, isDone := <-result; isDone && unreported == nil {
			if unreported = report(r); unreported != nil {
				group.Go(func() error { return unreported }) // This stops the import.
			}
		}
	}
	if err := group.Wait(); err != nil || i.DryRun {
		return err
	}
	return saved.clear(working)
}

// weigh returns an order's share of the capacity. As many orders fit as their slowest provider takes calls in a
// second. That uses its whole rate while a call takes less than a second, and keeps the queue for that rate short.
func (i Import) weigh(rows []row) (weight int64) {
	for _, r := range rows {
		weight = max(weight, int64(capacity/max(1, i.Service.QueriesPerSecond(r.Charge.Provider))))
	}
	return weight
}

// importOrder sends the order's result, unless it returns an error that ends the whole import.
func (i Import) importOrder(ctx context.Context, saved *progress, rows []row, done chan<- Result) error {
	first := rows[0]
	result := Result{OrderID: first.Charge.OrderID, Rows: len(rows)}
	if first.Problem != "" { // Such a row is a group by itself.
		result.Failures = []Failure{{first.Place, errors.New(first.Problem)}}
		done <- result
		return nil
	}
	charges, indexes := listCharges(i.Merchant, rows)
	imported, err := i.Service.ImportOrder(ctx, charges, payments.ImportOptions{DryRun: i.DryRun, Retries: retries})
	// While the database works, its error is about this order, such as a lock that was held too long.
	if err != nil && i.DB.Ping(ctx) != nil {
		return cmp.Or(ctx.Err(), err)
	}
	for at, r := range rows {
		cause := err
		if err == nil {
			cause, result.Order = imported.Errors[indexes[at]], imported.Order
		}
		if cause != nil {
			result.Failures = append(result.Failures, Failure{r.Place, cause})
		}
	}
	done <- result
	if i.DryRun || len(result.Failures) > 0 {
		return nil
	}
	return saved.save(ctx, first, result.Order)
}
