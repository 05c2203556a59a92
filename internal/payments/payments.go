// Package payments charges and refunds orders. It starts an attempt in SQL, calls the provider, and finishes the
// attempt in SQL. The functions of schema payments decide what a key or an order permits, and each provider's
// adapter decides what that provider's response means.
package payments

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/payonce/payonce/internal/database/citus"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/telemetry/metrics"
	"github.com/payonce/payonce/internal/timeouts"
)

// These are the outcomes of schema payments, in addition to those of package guard.
const (
	OrderTaken       guard.Outcome = "order_taken"
	OrderMismatch    guard.Outcome = "order_mismatch"
	OrderPaid        guard.Outcome = "order_paid"
	OrderClosed      guard.Outcome = "order_closed"
	OutOfStock       guard.Outcome = "out_of_stock"
	ChargeInProgress guard.Outcome = "charge_in_progress"

	OrderUnknown         guard.Outcome = "order_unknown"
	OrderNotPaid         guard.Outcome = "order_not_paid"
	RefundExceedsCapture guard.Outcome = "refund_exceeds_capture"
	RefundMismatch       guard.Outcome = "refund_mismatch"
	RefundExists         guard.Outcome = "refund_exists"
	RefundInProgress     guard.Outcome = "refund_in_progress"
	ChargeDisputed       guard.Outcome = "charge_disputed"

	// Recovering means that commits may be lost, and that the providers have not been queried about the order yet.
	Recovering guard.Outcome = "look_first"

	superseded guard.Outcome = "superseded"
	closeFirst guard.Outcome = "close_first"
	queryFirst guard.Outcome = "query_first"
	listFirst  guard.Outcome = "list_first"
	chargeOpen guard.Outcome = "charge_open"
	waitFirst  guard.Outcome = "wait_first"
)

const (
	// OrderBusy means that other requests have the order locked, so this one was not started.
	OrderBusy guard.Outcome = "order_busy"
	// Closed means that the order is closed, because it was cancelled or had already expired.
	Closed guard.Outcome = "closed"
	// Closing means that the order's charges must first be closed at their providers.
	Closing guard.Outcome = "closing"
)

// The outcomes of a claimed charge or refund for which no response was stored.
const (
	// Released means that the provider could not be used, and that no money moved.
	Released guard.Outcome = "released"
	// Rejected means that the provider refused the request itself, and that no money moved. An operator has to fix the cause.
	Rejected guard.Outcome = "rejected"
	// LeftInDoubt means that it is not yet known whether the money moved.
	LeftInDoubt guard.Outcome = "left_in_doubt"
)

// SQLOutcomes lists the outcomes that starting or finishing an order, charge or refund adds to those of the guard.
func SQLOutcomes() []guard.Outcome {
	return []guard.Outcome{
		OrderTaken, OrderMismatch, OrderPaid, OrderClosed, OutOfStock, ChargeInProgress,
		OrderUnknown, OrderNotPaid, RefundExceedsCapture, RefundMismatch, RefundExists, RefundInProgress, ChargeDisputed,
		Recovering, Released, LeftInDoubt, superseded, closeFirst, queryFirst, listFirst, waitFirst, chargeOpen,
	}
}

// ErrNotFound is returned for an order or charge that does not exist or
// belongs to another merchant.
var ErrNotFound = errors.New("not found")

// Service charges and refunds orders.
type Service struct {
	// db is for new work, and fails early when every connection is in use. settling is for work that has already
	// started, and waits longer.
	db, settling guard.DB
	pool         *pgxpool.Pool // for lists
	batcher      *postgres.Batcher
	shared       Account
	accounts     atomic.Pointer[accounts]
	layout       *citus.Layout
	installation atomic.Pointer[string]
	metrics      *metrics.Metrics
	config       Config
	orders       orderLimiter
	leftovers    leftovers
	log          *slog.Logger
	halted       context.Context
	halt         context.CancelFunc
}

// New creates a Service whose shared account has the given providers.
func New(pool *pgxpool.Pool, providers []psp.Provider, config Config, log *slog.Logger) (*Service, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	config.Policy = config.Clamp()
	if config.Tracer == nil {
		config.Tracer = noop.Tracer{}
	}
	if config.OnEvent == nil {
		config.OnEvent = func() {}
	}
	measured := metrics.New(pool, log, guard.KeyMetrics, BacklogMetrics)
	halted, halt := context.WithCancel(context.Background())
	s := &Service{
		db: postgres.SanitizingDB{DB: postgres.NewBounded(pool, busyWait)}, settling: postgres.SanitizingDB{DB: postgres.NewBounded(pool, settleTime)},
		pool: pool, metrics: measured, config: config, log: log, halted: halted, halt: halt,
	}
	s.batcher = postgres.NewBatcher(pool, config.BatchSize)
	s.batcher.Enclose(noteStockChangesSQL, storeStockChangesSQL)
	measured.WatchBatcher(s.batcher)
	s.shared = Account{Providers: s.instrument("", providers), NumberPrefix: config.NumberPrefix}
	s.layout = citus.NewLayout(s.db, log)
	s.SetMerchants(nil)
	return s, nil
}

// Batcher returns the queue of the service's database calls, which the rest of the server shares.
func (s *Service) Batcher() *postgres.Batcher { return s.batcher }

// starting returns the database for a call that starts new work on an order. Under overload, these calls are refused first.
func (s *Service) starting(orderID string) guard.DB {
	return postgres.SanitizingDB{DB: s.batcher.Queue(postgres.Starting, busyWait).For(orderID)}
}

// finishing returns the database for a call that continues work on an order. These calls go ahead of new work.
func (s *Service) finishing(orderID string, wait time.Duration) guard.DB {
	return postgres.SanitizingDB{DB: s.batcher.Queue(postgres.Finishing, wait).For(orderID)}
}

// Metrics returns the service's metrics, to which the server adds those of its requests.
func (s *Service) Metrics() *metrics.Metrics { return s.metrics }

// Halt cancels the running provider calls, so that a server can stop. Their charges and refunds are left in doubt.
func (s *Service) Halt() { s.halt() }

// Halted returns a context that is cancelled when Halt is called.
func (s *Service) Halted() context.Context { return s.halted }

// Policy returns the settings in force.
func (s *Service) Policy() Policy { return s.config.Policy }

// Ready checks that the database can serve a charge. It calls a guard function, because a broken installation
// may run plain SQL but not PL/pgSQL.
func (s *Service) Ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Scale(callTime))
	defer cancel()
	return guard.Ready(ctx, s.db)
}
