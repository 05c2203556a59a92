// Package outbox delivers events to merchants. It sends each event as a webhook at least once, and also offers the
// events as a feed that merchants can poll.
package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/database/citus"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/httpclient"
)

const (
	sendTimeout = 8 * time.Second // below the 10 s after which an event may be claimed again
	callTimeout = 10 * time.Second

	listDueSQL = `SELECT payments.list_due_merchants(p_node => $1::text)`
	claimSQL   = `SELECT payments.claim_events(p_merchant => $1::text, p_listed => $2::boolean, p_limit => $3::int)`
)

type recordParams struct {
	Merchant   string `sql:"p_merchant,text"`
	OrderID    string `sql:"p_order_id,text"`
	Kind       string `sql:"p_kind,text"`
	Reference  string `sql:"p_reference,text"`
	Occurrence int    `sql:"p_occurrence,int"`
	Delivered  bool   `sql:"p_delivered,boolean"`
	Result     string `sql:"p_result,text"`
}

var recordDelivery = postgres.Named[recordParams](`SELECT payments.record_delivery(...)`)

// Endpoints maps each merchant in the merchants file to its receiver. The entry "" serves all other merchants. A
// merchant with the zero Receiver gets no webhooks.
type Endpoints map[string]Receiver

// Sender delivers webhooks. Several servers may run one at the same time.
type Sender struct {
	db        postgres.SanitizingDB
	calls     chan struct{} // limits concurrent database calls, to leave connections for the API
	queue     postgres.Queue
	woken     signal
	passes    backlogPasses
	layout    *citus.Layout
	client    *http.Client
	endpoints atomic.Pointer[Endpoints]
	log       *slog.Logger
}

// NewSender creates a Sender. If transport is nil, it uses httpclient.Transport.
func NewSender(pool *pgxpool.Pool, endpoints Endpoints, transport http.RoundTripper, log *slog.Logger) *Sender {
	s := &Sender{
		db: postgres.SanitizingDB{DB: pool}, calls: make(chan struct{}, max(2, pool.Config().MaxConns/2)), woken: newSignal(), log: log,
		client: &http.Client{
			Transport: cmp.Or(transport, httpclient.Transport), Timeout: sendTimeout,
			// Redirects are not followed, because they could point into our own network.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
	s.passes.restsUntil = map[string]time.Time{}
	s.layout = citus.NewLayout(s.db, log)
	s.SetEndpoints(endpoints)
	s.SetBatcher(postgres.NewBatcher(pool, 0))
	return s
}

// SetEndpoints replaces the endpoints for all later attempts.
func (s *Sender) SetEndpoints(endpoints Endpoints) { s.endpoints.Store(&endpoints) }

// SetBatcher makes the Sender record its deliveries through the server's Batcher, which combines database calls into
// one transaction. Call it before Run.
func (s *Sender) SetBatcher(batcher *postgres.Batcher) {
	s.queue = batcher.Queue(postgres.Finishing, callTimeout)
}

func (s *Sender) listDueMerchants(ctx context.Context) ([]string, error) {
	return citus.Collect(ctx, s.layout, func(ctx context.Context, node string) (merchants []string, err error) {
		err = s.call(ctx, &merchants, listDueSQL, node)
		return merchants, err
	})
}

// DeliverDue sends the due events one by one and returns when none is left.
func (s *Sender) DeliverDue(ctx context.Context) error {
	merchants, err := s.listDueMerchants(ctx)
	for _, merchant := range merchants {
		for {
			receiver, rows, failed := s.claim(ctx, merchant, 1)
			if err = errors.Join(err, failed); len(rows) == 0 {
				break
			}
			result := s.send(ctx, receiver, rows[0])
			err = errors.Join(err, s.record(ctx, result), s.advanceBacklog(ctx, result))
		}
	}
	return err
}

func (s *Sender) claim(ctx context.Context, merchant string, limit int) (Receiver, []eventRow, error) {
	endpoints := *s.endpoints.Load()
	receiver, listed := endpoints[merchant]
	if !listed {
		receiver = endpoints[""]
	}
	if receiver.address == "" {
		return receiver, nil, nil
	}
	var rows []eventRow
	if err := s.call(ctx, &rows, claimSQL, merchant, listed, limit); err != nil {
		return receiver, nil, err
	}
	return receiver, rows, nil
}

func (s *Sender) send(ctx context.Context, receiver Receiver, row eventRow) recordParams {
	var status int
	event, err := row.event()
	if err == nil {
		status, err = receiver.post(ctx, s.client, event)
	}
	result := recordParams{
		Merchant: row.Merchant, OrderID: row.OrderID, Kind: row.Kind, Reference: row.Reference, Occurrence: row.Occurrence,
		Delivered: status/100 == 2, Result: "HTTP " + strconv.Itoa(status),
	}
	if err != nil {
		result.Result = err.Error()
	}
	if !result.Delivered {
		s.log.WarnContext(ctx, "delivery failed, will retry",
			"id", event.ID, "merchant", row.Merchant, "kind", row.Kind, "order_id", row.OrderID, "error", result.Result)
	}
	return result
}

func (s *Sender) record(ctx context.Context, result recordParams) error {
	db := postgres.SanitizingDB{DB: s.queue.For(result.OrderID)}
	if err := db.QueryRow(ctx, recordDelivery.SQL, recordDelivery.Args(result)...).Scan(new(bool)); err != nil {
		return fmt.Errorf("record a delivery: %w", err)
	}
	return nil
}

func (s *Sender) call(ctx context.Context, into any, sql string, args ...any) error {
	s.calls <- struct{}{}
	defer func() { <-s.calls }()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := s.db.QueryRow(ctx, sql, args...).Scan(into); err != nil {
		return fmt.Errorf("access the outbox: %w", err)
	}
	return nil
}

func (s *Sender) logFailure(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		s.log.ErrorContext(ctx, "could not claim or update merchant webhooks, will retry", "error", err)
	}
}
