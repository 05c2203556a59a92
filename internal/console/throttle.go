package console

import (
	"net/netip"
	"sync"
	"time"
)

const (
	// burst is how many passwords one address may try in a row.
	burst = 5
	// guessInterval is how long an address must wait for each further attempt once it has used up its burst.
	guessInterval = 10 * time.Second
	// maxThrottled limits how many addresses are tracked, to bound memory. Further addresses share one allowance.
	maxThrottled = 10_000
)

// throttle slows down whoever guesses passwords.
type throttle struct {
	mu sync.Mutex
	// byAddr holds the time at which an address has its whole burst again. Each attempt adds guessInterval.
	byAddr map[netip.Prefix]time.Time
}

func newThrottle() *throttle { return &throttle{byAddr: map[netip.Prefix]time.Time{}} }

// attempt counts a login attempt. It returns how long the address must wait, or zero if the attempt is allowed.
func (t *throttle) attempt(from netip.Addr, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	name := t.bucketFor(from, now)
	owed := max(0, t.byAddr[name].Sub(now))
	if wait := owed - (burst-1)*guessInterval; wait > 0 {
		return wait
	}
	t.byAddr[name] = now.Add(owed + guessInterval)
	return 0
}

// forgive takes back one attempt of an address, after it has logged in with the read-only password. Its wrong attempts
// still count, because they may have been guesses at the operators' password.
func (t *throttle) forgive(from netip.Addr, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	name := t.bucketFor(from, now)
	if rested, known := t.byAddr[name]; known {
		t.byAddr[name] = rested.Add(-guessInterval)
	}
}

// reset forgets the attempts of an address after it has logged in with the operators' password.
func (t *throttle) reset(from netip.Addr, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byAddr, t.bucketFor(from, now))
}

// bucketFor returns the key in byAddr that counts an address's attempts. That is the address itself for IPv4, and its
// /64 network for IPv6. If byAddr is full, all new addresses share the zero prefix. The caller must hold t.mu.
func (t *throttle) bucketFor(from netip.Addr, now time.Time) netip.Prefix {
	bits := from.BitLen()
	if from.Is6() {
		bits = 64
	}
	prefix, err := from.WithZone("").Prefix(bits)
	if err != nil {
		return netip.Prefix{}
	}
	if _, known := t.byAddr[prefix]; known || len(t.byAddr) < maxThrottled {
		return prefix
	}
	for name, rested := range t.byAddr {
		if !rested.After(now) {
			delete(t.byAddr, name)
		}
	}
	if len(t.byAddr) < maxThrottled {
		return prefix
	}
	return netip.Prefix{}
}
