// Package outbox delivers what a customer shall see, such as an order's
// confirmation, to a configured HTTP endpoint: at least once, each with an id
// that the receiver drops a second delivery by.
package outbox

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"
)

const (
	claimSQL = `SELECT order_id, kind, reference, payload FROM payments.claim_outbox(p_batch => $1::int, p_cases => true)`
	doneSQL  = `SELECT payments.outbox_delivered(p_order_id => $1::text, p_kind => $2::text, p_reference => $3::text)`

	batch       = 20
	pollEvery   = time.Second
	sendTimeout = 8 * time.Second // below the 10 s after which an effect may be claimed again
)

// effect is one entry of the outbox as its receiver gets it; its fields stand in
// the order of the claimed columns.
type effect struct {
	OrderID   string          `json:"order_id"`
	Kind      string          `json:"kind"`
	Reference string          `json:"reference,omitempty"`
	Payload   json.RawMessage `json:"payload"`
}

// id is equal for deliveries of one effect, and for no other effect, also after
// the database was restored from a backup. It is printable ASCII without spaces.
func (e effect) id() string {
	return e.Kind + ":" + url.PathEscape(cmp.Or(e.Reference, e.OrderID))
}

// newClient follows no redirect: what a customer bought goes to the configured
// receiver and to no address that it names, such as one inside our network.
func newClient() *http.Client {
	return &http.Client{
		Timeout:       sendTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// Deliver posts due effects to a receiver until ctx ends. Several servers may do so
// at once. What the receiver does not answer with a 2xx comes back later.
func Deliver(ctx context.Context, pool *pgxpool.Pool, receiver Receiver, log *slog.Logger) {
	client := newClient()
	for {
		delivered, err := deliverBatch(ctx, pool, client, receiver, log)
		if err != nil && ctx.Err() == nil {
			log.ErrorContext(ctx, "could not fetch or mark messages to the shop, will retry", "error", err)
		}
		if delivered == batch {
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pollEvery):
		}
	}
}

// deliverBatch posts the effects side by side: one after the other, the last would
// be claimed again, by another server, before it was its turn.
func deliverBatch(
	ctx context.Context, pool *pgxpool.Pool, client *http.Client, receiver Receiver, log *slog.Logger,
) (int, error) {
	rows, err := pool.Query(ctx, claimSQL, batch)
	if err != nil {
		return 0, fmt.Errorf("fetch messages for the shop: %w", err)
	}
	effects, err := pgx.CollectRows(rows, pgx.RowToStructByPos[effect])
	if err != nil {
		return 0, fmt.Errorf("fetch messages for the shop: %w", err)
	}
	var delivered atomic.Int64
	var posts errgroup.Group
	for _, e := range effects {
		posts.Go(func() error {
			if err := post(ctx, client, receiver, e); err != nil {
				log.WarnContext(ctx, "delivery failed, will retry", "id", e.id(), "kind", e.Kind, "order_id", e.OrderID, "error", err)
				return nil
			}
			if _, err := pool.Exec(ctx, doneSQL, e.OrderID, e.Kind, e.Reference); err != nil {
				return fmt.Errorf("mark message %s as delivered: %w", e.id(), err)
			}
			delivered.Add(1)
			return nil
		})
	}
	err = posts.Wait()
	return int(delivered.Load()), err
}

func post(ctx context.Context, client *http.Client, receiver Receiver, e effect) error {
	if e.Kind == caseOpened {
		told, err := inWords(e.Payload)
		if err != nil {
			return err
		}
		e.Payload = told
	}
	body, err := json.Marshal(struct {
		ID string `json:"id"`
		effect
	}{e.id(), e})
	if err != nil {
		return fmt.Errorf("encode the message: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, receiver.address, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("make the request: %w", err)
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", e.id())
	if err := receiver.sign(request.Header, e.id(), body); err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		// url.Error tells the address, and a receiver's may hold a token.
		var failed *url.Error
		if errors.As(err, &failed) {
			err = failed.Err
		}
		return fmt.Errorf("post the message to %s: %w", request.URL.Host, err)
	}
	defer func() { _ = response.Body.Close() }()
	_, _ = io.Copy(io.Discard, io.LimitReader(response.Body, 64<<10))
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("the receiver answered %s", response.Status)
	}
	return nil
}
