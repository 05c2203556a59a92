// Package payments charges orders: it begins a charge in SQL, asks a provider,
// and ends the charge in SQL. What a key or an order permits is decided by the
// functions of schema payments; what a provider's answer means, by its adapter.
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
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/telemetry/metrics"
)

// The outcomes of schema payments, beside those of package guard.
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

	// Recovering: commits may be lost, and the provider has not been asked about the order yet.
	Recovering guard.Outcome = "look_first"

	superseded guard.Outcome = "superseded"
	closeFirst guard.Outcome = "close_first"
	queryFirst guard.Outcome = "query_first"
)

const (
	// OrderBusy says that others are at work on the order, so that nothing was begun.
	OrderBusy guard.Outcome = "order_busy"
	// Closed is an order that was cancelled.
	Closed guard.Outcome = "closed"
	// Closing is one whose charges are being closed at their providers first.
	Closing guard.Outcome = "closing"
)

// How a claimed charge ended when no response was stored.
const (
	// Released: the money surely did not move; the provider could not be used.
	Released guard.Outcome = "released"
	// Rejected: as Released, but the provider answered and would not take the
	// request, which is for the operator to mend.
	Rejected guard.Outcome = "rejected"
	// LeftInDoubt: nobody knows yet whether the money moved.
	LeftInDoubt guard.Outcome = "left_in_doubt"
)

// SQLOutcomes lists every outcome of schema payments that is not the guard's.
func SQLOutcomes() []guard.Outcome {
	return []guard.Outcome{
		OrderTaken, OrderMismatch, OrderPaid, OrderClosed, OutOfStock, ChargeInProgress,
		OrderUnknown, OrderNotPaid, RefundExceedsCapture, RefundMismatch, RefundExists, RefundInProgress, ChargeDisputed,
		Recovering, Released, LeftInDoubt, superseded, closeFirst, queryFirst,
	}
}

// ErrNotFound is returned for an order or charge that does not exist or
// belongs to another merchant.
var ErrNotFound = errors.New("not found")

// Order is an order in its present state.
type Order struct {
	ID           string
	Money        money.Money
	Status       string
	PaidChargeID string
	OpenChargeID string
	// Refunded is how much of the payment went back, in minor units.
	Refunded int64
	// Disputed is how much the buyer's bank took back, in minor units, but for what was won.
	Disputed int64
	// ExpiresAt is when the order closes if it is not paid; zero: never.
	ExpiresAt time.Time
	// CancelledAt is when its merchant cancelled it; zero: not.
	CancelledAt time.Time
	CreatedAt   time.Time
	UpdatedAt   time.Time
	Metadata    map[string]string
}

// Service charges orders.
type Service struct {
	// begins and reads fail early when every connection is in use; what has
	// begun may wait for one.
	db, settling guard.DB
	pool         *pgxpool.Pool // for lists
	batcher      *postgres.Batcher
	shared       Account
	accounts     atomic.Pointer[accounts]
	lists        eventLists
	layout       *citus.Layout
	caseLayout   *citus.Layout
	installation atomic.Pointer[string]
	metrics      *metrics.Metrics
	config       Config
	orders       crowds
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
		db: postgres.Storing{DB: postgres.NewBounded(pool, busyWait)}, settling: postgres.Storing{DB: postgres.NewBounded(pool, settleTime)},
		pool: pool, metrics: measured, config: config, log: log, halted: halted, halt: halt,
	}
	s.batcher = postgres.NewBatcher(pool, config.BatchSize)
	measured.WatchBatcher(s.batcher)
	s.shared = Account{Providers: s.instrument(providers), NumberPrefix: config.NumberPrefix}
	s.layout, s.caseLayout = citus.NewLayout(s.db, log), citus.NewLayout(s.db, log)
	s.SetMerchants(nil)
	return s, nil
}

// Batcher returns the queue of the service's database calls, which the rest of the server shares.
func (s *Service) Batcher() *postgres.Batcher { return s.batcher }

// starting is the database for a call that starts new work on an order.
func (s *Service) starting(orderID string) guard.DB {
	return postgres.Storing{DB: s.batcher.Queue(postgres.Starting, busyWait).For(orderID)}
}

// finishing is the database for a call that continues work on an order.
func (s *Service) finishing(orderID string, wait time.Duration) guard.DB {
	return postgres.Storing{DB: s.batcher.Queue(postgres.Finishing, wait).For(orderID)}
}

// Metrics is what the service counts; the server adds its requests.
func (s *Service) Metrics() *metrics.Metrics { return s.metrics }

// Halt ends what is still asked of providers: those charges and refunds are
// left in doubt at once, so that a server can stop without waiting for them.
func (s *Service) Halt() { s.halt() }

// Ready tells whether the database can do what a charge needs: it has to run a
// function of the guard, since PL/pgSQL may be missing where SQL works.
func (s *Service) Ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	return guard.Ready(ctx, s.db)
}
