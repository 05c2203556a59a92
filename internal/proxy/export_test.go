package proxy

// CountWaiting returns how many duplicates are waiting.
func (p *Proxy) CountWaiting() int { return len(p.waiters) }
