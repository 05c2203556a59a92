package guardops

import (
	"context"
	"crypto/rand"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/guard"
)

// InsertOrder is the work of a measured transaction.
const InsertOrder = "INSERT INTO orders (order_id) VALUES ($1)"

// Contract holds the statements that the packages send, as clients/contract.json has them.
type Contract struct {
	Statements struct {
		Enter  string `json:"enter"`
		Store  string `json:"store"`
		Open   string `json:"open_request"`
		Close  string `json:"close_request"`
		Seal   string `json:"seal"`
		Unseal string `json:"unseal"`
	} `json:"statements"`
}

// EnterAndStore inserts an order with a claim in the same transaction. The first call is sent with BEGIN, and the last with COMMIT.
// The seal is a cursor with which some packages detect a handler's own COMMIT.
func (c Contract) EnterAndStore(ctx context.Context, pool *pgxpool.Pool, r guard.Request, sealed bool) error {
	response := Response()
	headers, err := guard.EncodeHeaders(response.Headers)
	if err != nil {
		return err
	}
	return pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
		var first, last pgx.Batch
		var ticket string
		first.Queue("BEGIN")
		first.Queue(c.Statements.Enter, r.Scope, r.Key, r.Path, r.Hash, nil, Lease.Seconds(), TTL.Seconds()).
			QueryRow(func(row pgx.Row) error { return scanClaimed(row, &ticket) })
		first.Queue("SAVEPOINT payonce")
		if sealed {
			first.Queue(c.Statements.Seal)
			last.Queue(c.Statements.Unseal)
		}
		if err := conn.SendBatch(ctx, &first).Close(); err != nil {
			return err
		}
		if _, err := conn.Exec(ctx, InsertOrder, r.Key); err != nil {
			return err
		}
		last.Queue(c.Statements.Store, r.Scope, r.Key, ticket, r.Path, r.Hash, response.Status, headers, response.Body,
			"by_status", "committing", false, nil, Lease.Seconds(), TTL.Seconds()).QueryRow(scanCompleted)
		last.Queue("COMMIT")
		return conn.SendBatch(ctx, &last).Close()
	})
}

// OpenAndClose commits a durable claim, and then inserts an order in the transaction that stores the response.
func (c Contract) OpenAndClose(ctx context.Context, pool *pgxpool.Pool, r guard.Request) error {
	response := Response()
	headers, err := guard.EncodeHeaders(response.Headers)
	if err != nil {
		return err
	}
	var fence string
	token := []byte(rand.Text()[:16])
	claim := pool.QueryRow(ctx, c.Statements.Open, r.Scope, r.Key, r.Path, r.Hash, nil, token, false, true, Lease.Seconds(), TTL.Seconds(), nil)
	if err := scanClaimed(claim, &fence); err != nil {
		return err
	}
	return CommitOrder(ctx, pool, r, func(tx pgx.Tx) error {
		return scanCompleted(tx.QueryRow(ctx, c.Statements.Close, r.Scope, r.Key, fence, false, r.Path, r.Hash,
			response.Status, headers, response.Body, "by_status", "open", false, false, TTL.Seconds(), nil))
	})
}

// CommitOrder inserts an order and calls finish in one transaction.
func CommitOrder(ctx context.Context, pool *pgxpool.Pool, r guard.Request, finish func(pgx.Tx) error) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, InsertOrder, r.Key); err != nil {
			return err
		}
		return finish(tx)
	})
}

func scanClaimed(row pgx.Row, ticket *string) error {
	return scanOutcome(row, "claimed", nil, nil, nil, ticket, nil, nil, nil)
}

func scanCompleted(row pgx.Row) error { return scanOutcome(row, "completed", nil, nil, nil) }

func scanOutcome(row pgx.Row, want string, otherColumns ...any) error {
	var outcome string
	if err := row.Scan(append([]any{&outcome}, otherColumns...)...); err != nil {
		return err
	}
	if outcome != want {
		return fmt.Errorf("the outcome for a new key is %s, not %s", outcome, want)
	}
	return nil
}
