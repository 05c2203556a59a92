package proxy

// CountWaiting returns how many duplicates are waiting.
func (p *Proxy) CountWaiting() int { return len(p.waiters) }

// ExhaustMemory takes all the memory for large and compressed bodies, if none of it is in use.
func (p *Proxy) ExhaustMemory() bool {
	return p.memory.bodies.TryAcquire(p.config.BufferLimit) && p.memory.large.free.TryAcquire(largeWork)
}
