package guardmodel

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
)

// historySize is the size of one random history: the number of concurrent sessions, of transactions in each session,
// and of keys.
type historySize struct {
	sessions, transactions, keys int
	// mixed means that some claims and completions use open_request and close_request, or their batch versions.
	mixed bool
}

// checkTimeout limits the linearizability check of one history. A check that times out is an error.
const checkTimeout = 2 * time.Minute

// history is the log of one concurrent run: the calls that the sessions made, with their results and times.
type history struct {
	start      time.Time
	mutex      sync.Mutex
	operations []porcupine.Operation
	// fences lists all fencing tokens issued so far for each key. Sessions pick from this shared list, so that calls
	// are also tested with stale tokens and with the tokens of other sessions.
	fences    [][]int64
	responses int
}

// historian holds the database sessions that make random concurrent calls. Each run of them produces one history.
type historian struct {
	size    historySize
	clients []client
}

// client is one session of the test. It also has a second connection, which logs in as the schema's owner. That
// connection reads rows, and backdates them to simulate the passing of time.
type client struct {
	number     int
	app, owner *pgx.Conn
	// batcher, if set, sends the calls that a real server would batch.
	batcher *postgres.Batcher
}

func newHistorian(ctx context.Context, target Target, size historySize) (*historian, error) {
	h := &historian{size: size}
	for number := range size.sessions {
		app, err := pgx.ConnectConfig(ctx, target.App)
		if err != nil {
			h.close(ctx)
			return nil, fmt.Errorf("connect a session: %w", err)
		}
		h.clients = append(h.clients, client{number: number, app: app})
		if h.clients[number].owner, err = pgx.ConnectConfig(ctx, target.Owner); err != nil {
			h.close(ctx)
			return nil, fmt.Errorf("connect as owner: %w", err)
		}
	}
	return h, nil
}

func (h *historian) close(ctx context.Context) {
	for _, c := range h.clients {
		_ = c.app.Close(ctx)
		if c.owner != nil {
			_ = c.owner.Close(ctx)
		}
	}
}

// record runs the sessions concurrently in no fixed order, checks each key's history against the model, and returns the
// number of transactions.
func (h *historian) record(ctx context.Context, seed uint64, level pgx.TxIsoLevel) (int, error) {
	if _, err := h.clients[0].owner.Exec(ctx, `DELETE FROM guard.idempotency_keys`); err != nil {
		return 0, fmt.Errorf("empty the table: %w", err)
	}
	made := &history{start: time.Now(), fences: make([][]int64, h.size.keys)}
	group, groupContext := errgroup.WithContext(ctx)
	for _, c := range h.clients {
		group.Go(func() error {
			random := rand.New(rand.NewPCG(seed, uint64(c.number))) //nolint:gosec // repeatable on purpose
			return made.run(groupContext, c, h.size, random, level)
		})
	}
	if err := group.Wait(); err != nil {
		return 0, fmt.Errorf("history of seed %d, %s: %w", seed, level, err)
	}
	if err := repeatedFence(made.operations); err != nil {
		return 0, fmt.Errorf("history of seed %d, %s: %w", seed, level, err)
	}
	for key := range h.size.keys {
		if err := made.check(key); err != nil {
			return 0, fmt.Errorf("history of seed %d, %s, key %d: %w", seed, level, key, err)
		}
	}
	return len(made.operations), nil
}

func (h *history) run(ctx context.Context, by client, size historySize, random *rand.Rand, level pgx.TxIsoLevel) error {
	for range size.transactions {
		var err error
		c := h.draw(random, random.IntN(size.keys))
		if size.mixed && (c.do == claim || c.do == complete) {
			c.via = []entry{viaCore, viaRequest, viaSet, viaSet}[random.IntN(4)]
		}
		switch c.do {
		case endLease, expireKey:
			err = h.moveTime(ctx, by, c)
		case look:
			err = h.lookAt(ctx, by, c)
		default:
			err = h.transact(ctx, by, c, random, level)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// draw picks a random call. Two of the possible calls, endLease and expireKey, simulate the passing of time by
// backdating the key's row.
func (h *history) draw(random *rand.Rand, key int) call {
	verbs := []verb{
		claim, claim, claim, claim, claim, complete, complete, release, extend, abandon,
		purge, endLease, endLease, expireKey, look,
	}
	c := call{do: verbs[random.IntN(len(verbs))], key: key}
	switch c.do {
	case claim:
		// Usually claim with the same request, number 1. Reusing a key with a different request returns a mismatch, so
		// picking all requests equally often would make most claims a mismatch.
		c.request = 1 + max(0, random.IntN(8)-7+requests-1)
	case complete, release, extend, abandon:
		c.fence, c.response = h.drawFence(random, key), h.newResponse()
	default: // no argument but the key
	}
	return c
}

// drawFence picks one of the key's fencing tokens, usually the newest.
func (h *history) drawFence(random *rand.Rand, key int) int64 {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	known := h.fences[key]
	if len(known) == 0 {
		return 1
	}
	if random.IntN(3) > 0 {
		return known[len(known)-1]
	}
	return known[random.IntN(len(known))]
}

func (h *history) newResponse() int {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.responses++
	return h.responses
}

// transact makes one call. If the client has a batcher, the call goes through it. Otherwise the call runs in an
// explicit transaction. At random, that transaction also completes the key that it has claimed, or rolls back.
func (h *history) transact(ctx context.Context, by client, c call, random *rand.Rand, level pgx.TxIsoLevel) error {
	started := h.now()
	if by.batcher != nil && c.do != purge {
		a, err := perform(ctx, by.batcher.Queue(postgres.Finishing, checkTimeout).For(keyName(c.key)), c)
		if err == nil {
			h.add(by, started, transaction{calls: part{c}}, []answer{a})
		}
		if postgres.SQLState(err) == lockNotAvailable {
			return nil
		}
		return err
	}
	tx, err := by.app.BeginTx(ctx, pgx.TxOptions{IsoLevel: level})
	if err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	done := transaction{rolledBack: random.IntN(6) == 0}
	var answers []answer
	for more := true; more; {
		a, err := perform(ctx, tx, c)
		if err != nil {
			return h.rejected(ctx, tx, level, err)
		}
		done.calls, answers = append(done.calls, c), append(answers, a)
		more = c.do == claim && a.outcome == guard.Claimed && random.IntN(3) == 0
		if more {
			c = call{do: complete, via: c.via, key: c.key, fence: a.fence, response: h.newResponse()}
		}
	}
	if done.rolledBack {
		err = tx.Rollback(ctx)
	} else {
		err = tx.Commit(ctx)
	}
	if err != nil {
		return h.rejected(ctx, tx, level, err)
	}
	h.add(by, started, done, answers)
	return nil
}

// lockNotAvailable is the SQLSTATE of open_request's lock timeout, which can occur on a busy machine.
const lockNotAvailable = "55P03"

// rejected rolls back a failed transaction. Two errors are expected, and count as having had no effect: a lock timeout
// and, above READ COMMITTED, a serialization failure.
func (h *history) rejected(ctx context.Context, tx pgx.Tx, level pgx.TxIsoLevel, err error) error {
	if rollback := tx.Rollback(ctx); rollback != nil && !errors.Is(rollback, pgx.ErrTxClosed) {
		return fmt.Errorf("roll back: %w", rollback)
	}
	if level != pgx.ReadCommitted && postgres.SQLState(err) == serializationFailure || postgres.SQLState(err) == lockNotAvailable {
		return nil
	}
	return err
}

func (h *history) moveTime(ctx context.Context, by client, c call) error {
	started := h.now()
	statement := endLeaseSQL
	if c.do == expireKey {
		statement = expireKeySQL
	}
	if _, err := by.owner.Exec(ctx, statement, scope, keyName(c.key)); err != nil {
		return fmt.Errorf("%s: %w", c.do, err)
	}
	h.add(by, started, transaction{calls: part{c}}, []answer{{}})
	return nil
}

func (h *history) lookAt(ctx context.Context, by client, c call) error {
	started := h.now()
	seen, err := readRow(ctx, by.owner, c.key, nil)
	if err != nil {
		return err
	}
	h.add(by, started, transaction{calls: part{c}}, []answer{{row: seen}})
	return nil
}

func (h *history) now() int64 { return int64(time.Since(h.start)) }

// add records a transaction. A purge does not report which keys it deleted, so it is added to every key's history as a
// possible deletion.
func (h *history) add(by client, started int64, done transaction, answers []answer) {
	returned := h.now()
	h.mutex.Lock()
	defer h.mutex.Unlock()
	for i, a := range answers {
		if a.outcome == guard.Claimed && !done.rolledBack {
			key := done.calls[i].key
			h.fences[key] = append(h.fences[key], a.fence)
		}
		if done.calls[i].do == purge {
			answers[i].deleted = -1
		}
	}
	h.operations = append(h.operations, porcupine.Operation{
		ClientId: by.number, Input: done, Call: started, Output: answers, Return: returned,
	})
}

func (h *history) check(key int) error {
	var of []porcupine.Operation
	for _, operation := range h.operations {
		first := operation.Input.(transaction).calls[0]
		if first.key == key || first.do == purge {
			of = append(of, operation)
		}
	}
	switch porcupine.CheckOperationsTimeout(model(state{}), of, checkTimeout) {
	case porcupine.Ok:
		return nil
	case porcupine.Unknown:
		return fmt.Errorf("no answer within %s about %d transactions", checkTimeout, len(of))
	default:
		return fmt.Errorf("no serial order explains these %d transactions: %v", len(of), of)
	}
}
