package proxy

import "time"

// CountWaiting returns how many duplicates are waiting.
func (p *Proxy) CountWaiting() int { return len(p.waiters) }

// ExhaustMemory takes all the memory for large and compressed bodies, if none of it is in use.
func (p *Proxy) ExhaustMemory() bool {
	return p.memory.bodies.TryAcquire(p.config.BufferLimit) && p.memory.large.free.TryAcquire(largeWork)
}

// CountQueuedBodies returns how many requests are waiting for the memory of their bodies.
func (p *Proxy) CountQueuedBodies() int64 { return p.memory.queued.Load() }

// SetQueueLimits sets how long a body waits for memory, and how many requests are admitted. Call it before any request.
func (p *Proxy) SetQueueLimits(wait time.Duration, requests int) {
	p.memory.bodyWait, p.admission.Limit = wait, requests
}
