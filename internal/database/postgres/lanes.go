package postgres

import (
	"slices"
	"strings"
	"time"
)

const (
	// stallAfter is how long a transaction (lane) may run before it counts as stalled. It may then be waiting for a
	// lock, so the Batcher lets another lane start beside it.
	stallAfter = 100 * time.Millisecond
	// A batch of n calls counts as stalled only after stallAfter * min(n, maxStallFactor). Without this extra time,
	// ordinary batches on a slow database would count as stalled. More batches would then start beside them, and cause
	// more lock conflicts.
	maxStallFactor = 5
	// burstTime is how long new work may queue before that counts as a backlog.
	burstTime = time.Second
	// maxQueued bounds each queue.
	maxQueued = 8192
)

// lane is one transaction: a single call or a batch.
type lane struct {
	// calls must not be modified, because the lane's goroutine reads it without holding the Batcher's mutex.
	calls    []*call
	openedAt time.Time
	// failedAt is the key or order of the call that probably made the batch fail: the first call without a result row.
	// It stays empty if that call shared one SQL statement (a SetStatement) with others, because any of them could be
	// the cause.
	failedAt string
}

// Backlog estimates how long new work would wait now. It is zero during a short burst.
func (b *Batcher) Backlog() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.backlogAt(time.Now())
}

func (b *Batcher) backlogAt(now time.Time) time.Duration {
	queue := b.queues[Starting]
	if len(queue) == 0 || now.Sub(b.backlogSince) <= burstTime {
		return 0
	}
	// estimate = queue length * oldest call's wait / calls that ran during that wait
	//
	// The divisor counts the calls that were queued ahead of the oldest call, plus one batch that is assumed to have
	// been running already.
	oldest := queue[0]
	return now.Sub(oldest.queuedAt) * time.Duration(len(queue)) / time.Duration(oldest.ahead+b.pace.size)
}

func (b *Batcher) countQueued() int {
	return len(b.queues[alone]) + len(b.queues[Finishing]) + len(b.queues[Starting])
}

// enqueue adds a call to its queue. It returns false if the call is refused.
func (b *Batcher) enqueue(c *call) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if c.subject != "" && slices.Contains(b.blocked[:], c.subject) {
		c.priority, c.mayWait = alone, true
	}
	queue := b.queues[c.priority]
	c.queuedAt, c.ahead = time.Now(), len(queue)
	if len(queue) >= maxQueued {
		return false
	}
	if c.priority == Starting && len(queue) == 0 {
		b.backlogSince = c.queuedAt
	}
	b.queues[c.priority] = append(queue, c)
	b.dispatch(c.queuedAt)
	return true
}

// withdraw removes a call from its queue. It returns false if the call has already left the queue.
func (b *Batcher) withdraw(c *call) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.queues[c.priority], c)
	if i >= 0 {
		b.queues[c.priority] = slices.Delete(b.queues[c.priority], i, i+1)
	}
	return i >= 0
}

// dispatch starts transactions (lanes) for the queued calls, until the queues are empty or no more may start.
func (b *Batcher) dispatch(now time.Time) {
	for b.countQueued() > 0 && len(b.lanes) < b.pace.maxLanes {
		calls := b.takeCalls(now)
		if len(calls) == 0 {
			b.scheduleRecheck()
			return
		}
		// A call may have two statements: one for running alone (sql) and one for batches (set). The first may wait
		// for a row lock, while the second skips locked rows. So if too many connections are already waiting for
		// locks, even a lone call uses its batch statement, if it has one.
		size, _ := b.pace.at(now)
		isSingle := len(calls) == 1 && (calls[0].set == nil || calls[0].priority == alone || calls[0].mayWait || size == 1 || b.hasRoomToWait(now))
		// Sort by subject, so that all servers lock keys and orders in the same order.
		slices.SortStableFunc(calls, func(x, y *call) int { return strings.Compare(x.subject, y.subject) })
		opened := &lane{calls: calls, openedAt: now}
		b.lanes = append(b.lanes, opened)
		for _, c := range calls {
			if c.subject != "" {
				b.subjects[c.subject] = opened
			}
		}
		if isSingle {
			calls[0].turn <- turn{lane: opened}
		} else {
			go b.runBatch(opened)
		}
	}
}

// scheduleRecheck runs dispatch again soon. By then a running transaction may count as stalled, which can let a queued
// call start.
func (b *Batcher) scheduleRecheck() {
	if b.recheck != nil {
		return
	}
	b.recheck = time.AfterFunc(b.stallAfter/2, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.recheck = nil
		b.dispatch(time.Now())
	})
}

func (b *Batcher) isStalled(l *lane, now time.Time) bool {
	return now.Sub(l.openedAt) >= b.stallAfter*time.Duration(min(len(l.calls), maxStallFactor))
}

// hasRoomToWait reports whether one more call may wait for a lock in the database. Such calls may use half of the
// connections, or two if that is more. The rest are kept for calls whose rows are not locked.
func (b *Batcher) hasRoomToWait(now time.Time) bool {
	waiting := 0
	for _, l := range b.lanes {
		if len(l.calls) == 1 && (l.calls[0].mayWait || b.isStalled(l, now)) {
			waiting++
		}
	}
	return waiting < max(2, b.pace.maxLanes/2)
}

// takeCalls removes the calls for the next lane from the queues and returns them. It returns none if the queued calls
// should keep waiting.
func (b *Batcher) takeCalls(now time.Time) []*call {
	size, lanes := b.pace.at(now)
	hasRoom := b.hasRoomToWait(now)
	// mayGoAndWait reports whether c, which will probably wait for a lock, may be sent now. It may if a connection can
	// be spared, and no running call for the same key or order is also expected to wait.
	mayGoAndWait := func(c *call) bool {
		holder := b.subjects[c.subject]
		return hasRoom && (holder == nil || !holder.calls[0].mayWait)
	}
	if slices.ContainsFunc(b.queues[alone], func(c *call) bool { return !c.mayWait || mayGoAndWait(c) }) {
		size = 1
	}
	if b.countQueued() < size {
		lanes = min(lanes, b.usualLanes)
	}
	for _, l := range b.lanes {
		if !b.isStalled(l, now) {
			lanes--
		}
	}
	if size > 1 && lanes <= 0 {
		return nil
	}
	calls := make([]*call, 0, min(size, b.countQueued()))
	for priority, queue := range b.queues {
		b.queues[priority] = slices.DeleteFunc(queue, func(c *call) bool {
			if len(calls) == size || c.mayWait && !mayGoAndWait(c) {
				return false
			}
			if holder := b.subjects[c.subject]; holder != nil && size > 1 {
				// Another transaction (holder) is working on c's key or order, so c would wait for holder's locks.
				// Normally c stays in the queue. But if holder has stalled, c could stay there for long. So c may be
				// sent in a transaction of its own, where lock_timeout limits its wait. This is not done if holder is
				// a batch of several calls, whose statements soon time out anyway (memberTimeout).
				if len(calls) > 0 || len(holder.calls) > 1 || !b.isStalled(holder, now) || !mayGoAndWait(c) {
					return false
				}
				size, c.mayWait = 1, true
			}
			calls = append(calls, c)
			return true
		})
	}
	return calls
}

// closeLane is called when a lane's transaction has ended, with that transaction's error. It removes the lane, records
// the outcome and starts queued calls.
func (b *Batcher) closeLane(closed *lane, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	b.lanes = slices.DeleteFunc(b.lanes, func(l *lane) bool { return l == closed })
	for _, c := range closed.calls {
		if b.subjects[c.subject] == closed {
			delete(b.subjects, c.subject)
		}
		// A call that ran alone and succeeded shows that its key or order is no longer locked.
		if i := slices.Index(b.blocked[:], c.subject); i >= 0 && err == nil && c.priority == alone {
			b.blocked[i] = ""
		}
	}
	switch {
	case len(closed.calls) == 1:
		b.stats.SingleCalls++
		if only := closed.calls[0]; only.set != nil && conflicted(err) {
			b.markBlocked(only.subject) // with a SetStatement, only a single call reveals which subject is locked
		}
	case err == nil:
		b.stats.Batches++
		for _, c := range closed.calls {
			if !c.isUndone() {
				b.stats.BatchedCalls++
			}
		}
	case rolledBack(err):
		b.stats.RolledBack++
		if distributed(err) {
			b.pace = newPace(1, b.pace.maxLanes)
		} else if conflicted(err) {
			b.pace.backOff(closed.openedAt, now, len(b.lanes)+1)
			b.markBlocked(closed.failedAt)
		}
	case IsUnsent(err):
		b.stats.Refused++
	default:
		b.stats.Lost++
	}
	b.dispatch(now)
}

// markBlocked makes later calls for this key or order run alone, outside batches. The mark lasts until one of those
// calls succeeds, or until newer marks push it out of the fixed-size list b.blocked.
func (b *Batcher) markBlocked(subject string) {
	if !slices.Contains(b.blocked[:], subject) {
		copy(b.blocked[1:], b.blocked[:])
		b.blocked[0] = subject
	}
}
