package postgres

import "time"

// UseOneLane makes new calls queue while another call is running, however long that call takes.
func (b *Batcher) UseOneLane() { b.usualLanes, b.stallAfter = 1, time.Hour }

// SetMemberTimeout overrides memberTimeout. Tests raise it so that batches do not time out on a busy machine.
func (b *Batcher) SetMemberTimeout(timeout time.Duration) { b.memberTimeout = timeout }

// StallAtOnce makes each transaction count as stalled as soon as it starts, as if it were waiting for a lock.
func (b *Batcher) StallAtOnce() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stallAfter = time.Nanosecond
}
