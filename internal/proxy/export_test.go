package proxy

import "time"

// CountWaiting returns how many duplicates are waiting.
func (p *Proxy) CountWaiting() int { return len(p.waiters) }

// ExhaustMemory takes all the memory for large and compressed bodies, if none of it is in use.
func (p *Proxy) ExhaustMemory() bool {
	bodies := p.memory.bodies
	bodies.mu.Lock()
	defer bodies.mu.Unlock()
	if bodies.free != p.config.BufferLimit || bodies.spare != spareBodies || !p.memory.large.free.TryAcquire(largeWork) {
		return false
	}
	bodies.free, bodies.spare = 0, 0
	return true
}

// CountFreeMemory returns the bytes that large request bodies can still take.
func (p *Proxy) CountFreeMemory() int64 {
	p.memory.bodies.mu.Lock()
	defer p.memory.bodies.mu.Unlock()
	return p.memory.bodies.free
}

// CountDownloads returns how many large responses are in memory.
func (p *Proxy) CountDownloads() int {
	p.memory.downloads.mu.Lock()
	defer p.memory.downloads.mu.Unlock()
	return len(p.memory.downloads.running)
}

// SetDownloadLimits sets the memory for downloads, and how long each is safe. Call it before any request.
func (p *Proxy) SetDownloadLimits(limit int64, grace time.Duration) {
	p.memory.downloads.limit, p.memory.downloads.grace = limit, grace
}

// CountQueuedBodies returns how many requests are waiting for the memory of their bodies.
func (p *Proxy) CountQueuedBodies() int64 { return p.memory.queued.Load() }

// SetQueueLimits sets how long a body waits for memory, and how many requests are admitted. Call it before any request.
func (p *Proxy) SetQueueLimits(wait time.Duration, requests int) {
	p.memory.bodyWait, p.admission.Limit = wait, requests
}
