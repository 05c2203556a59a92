package postgres

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/telemetry/tracing"
)

const (
	// DefaultBatchSize is the most calls that share a transaction, unless configured.
	DefaultBatchSize = 32
	// MaxBatchSize is the largest size that may be configured.
	MaxBatchSize = 256
	// maxMemberBytes keeps a large response from delaying the other members of a batch.
	maxMemberBytes = 64 << 10
)

// Priority orders the calls that wait for a connection.
type Priority int

const (
	// alone is for calls that must not join a batch.
	alone Priority = iota
	// Finishing is for calls that continue work which has started.
	Finishing
	// Starting is for new work. It goes last.
	Starting
)

// Batcher lets concurrent calls share a round trip and a commit. A call never waits for others to arrive: a batch
// consists of the calls that queued while the connections were busy. docs/decisions/0008-batching.md has the rules.
type Batcher struct {
	pool *pgxpool.Pool
	// usualLanes is how many transactions (lanes) normally run at once. Further ones start only for a full batch.
	usualLanes                int
	memberTimeout, stallAfter time.Duration

	mu     sync.Mutex
	queues [Starting + 1][]*call
	lanes  []*lane
	// subjects maps the subject of each running call (see Queue.For) to its lane.
	subjects map[string]*lane
	// blocked has the subjects whose locks most recently made a batch fail. Their retries run outside batches.
	blocked [16]string
	// backlogSince is when the queue of new work was last empty.
	backlogSince time.Time
	pace         pace
	recheck      *time.Timer
	stats        BatchStats
}

// BatchStats is a snapshot of a Batcher's counters.
type BatchStats struct {
	// SingleCalls had a transaction of their own; BatchedCalls shared one that committed.
	SingleCalls, BatchedCalls int64
	// Batches counts the committed batches. RolledBack counts the batches whose members then ran again one by one. Lost
	// counts those with an unknown result. Refused counts those that got no connection and were never sent.
	Batches, RolledBack, Lost, Refused int64
	// Queued calls are waiting now. SizeLimit is the current bound on a batch.
	Queued, SizeLimit int
}

// NewBatcher creates a Batcher for batches of up to size calls. Size 0 is the default. With size 1,
// calls are only queued by priority.
func NewBatcher(pool *pgxpool.Pool, size int) *Batcher {
	size = cmp.Or(size, DefaultBatchSize)
	connections := int(pool.Stat().MaxConns())
	return &Batcher{
		pool: pool, usualLanes: max(2, connections/4), memberTimeout: memberTimeout, stallAfter: stallAfter,
		subjects: map[string]*lane{}, pace: newPace(size, connections),
	}
}

// Stats returns the current counters.
func (b *Batcher) Stats() BatchStats {
	b.mu.Lock()
	defer b.mu.Unlock()
	stats := b.stats
	stats.Queued = b.countQueued()
	stats.SizeLimit, _ = b.pace.at(time.Now())
	return stats
}

// Queue makes calls through a Batcher. Each must be one statement that returns one row, and must
// not depend on having a transaction to itself.
type Queue struct {
	batcher  *Batcher
	priority Priority
	wait     time.Duration
	subject  string
}

// Queue returns a Queue whose calls fail with ErrBusy if they are not sent within wait.
func (b *Batcher) Queue(priority Priority, wait time.Duration) Queue {
	return Queue{batcher: b, priority: priority, wait: wait}
}

// For names what the calls lock, such as a key or an order. It only serves to avoid lock waits:
// no result depends on it.
func (q Queue) For(subject string) Queue {
	q.subject = subject
	return q
}

// QueryRow returns a row whose Scan makes the call and returns after the commit. Once a call is part
// of a batch, ctx cannot cancel it: the batch ends by the latest deadline of its members.
func (q Queue) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return q.newCall(ctx, sql, args)
}

func (q Queue) newCall(ctx context.Context, sql string, args []any) *call {
	for _, arg := range args {
		if bytes, ok := arg.([]byte); ok && len(bytes) > maxMemberBytes {
			q.priority = alone
		}
	}
	return &call{Queue: q, ctx: ctx, sql: sql, args: args, turn: make(chan turn, 1)}
}

type call struct {
	Queue

	ctx        context.Context
	sql        string
	args, into []any
	set        *SetStatement
	row        rawRow // its result in a batch, until the commit
	queuedAt   time.Time
	ahead      int // calls in its queue at that time
	turn       chan turn
	// mayWait says that the call is likely to wait for a lock.
	mayWait bool
}

// turn ends a call's wait in one of three ways.
type turn struct {
	// lane is set if the caller is to run the call itself.
	lane *lane
	// rerun means that its batch was rolled back, or that its SetStatement left it undone.
	rerun bool
	// If neither lane nor rerun is set, the call ran in a batch. size is that batch's size, and err is the call's
	// result.
	size int
	err  error
}

// Scan implements pgx.Row.
func (c *call) Scan(into ...any) (err error) {
	c.into = into
	got, err := c.await()
	if got.rerun {
		c.priority, c.mayWait = alone, true
		got, err = c.await()
	}
	if err != nil {
		return err
	}
	if got.lane == nil {
		tracing.RecordBatchedCall(c.ctx, c.sql, c.queuedAt, got.size, got.err)
		return got.err
	}
	defer func() { c.batcher.closeLane(got.lane, err) }()
	return NewBounded(c.batcher.pool, c.wait).QueryRow(c.ctx, c.sql, c.args...).Scan(into...)
}

// await queues the call and waits for its turn. After an error, nothing was sent.
func (c *call) await() (turn, error) {
	if err := c.ctx.Err(); err != nil {
		return turn{}, unsent{err}
	}
	if !c.batcher.enqueue(c) {
		return turn{}, ErrBusy
	}
	if len(c.turn) > 0 {
		return <-c.turn, nil
	}
	timeout := time.NewTimer(c.wait)
	defer timeout.Stop()
	var err error
	select {
	case got := <-c.turn:
		return got, nil
	case <-timeout.C:
		err = fmt.Errorf("%w after %s", ErrBusy, c.wait)
	case <-c.ctx.Done():
		err = unsent{c.ctx.Err()}
	}
	if c.batcher.withdraw(c) {
		return turn{}, err
	}
	return <-c.turn, nil
}
