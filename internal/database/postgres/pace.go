package postgres

import "time"

// regrowAfter is how long batches must run without a lock conflict before one step of the backoff
// is undone.
const regrowAfter = 2 * time.Second

// pace reduces batching after lock conflicts. Each step halves the number of batches that may run at the same time.
// Once that number is 1, this server's batches cannot conflict with each other. If a conflict occurs even then,
// batching pauses.
type pace struct {
	maxSize, maxLanes int
	size, lanes       int
	changedAt         time.Time
}

func newPace(size, lanes int) pace {
	return pace{maxSize: size, maxLanes: lanes, size: size, lanes: lanes}
}

// at returns how large a batch may be, and how many may run at once.
func (p *pace) at(now time.Time) (size, lanes int) {
	for (p.size < p.maxSize || p.lanes < p.maxLanes) && now.Sub(p.changedAt) >= regrowAfter {
		if p.size < p.maxSize {
			p.size = p.maxSize
		} else {
			p.lanes = min(2*p.lanes, p.maxLanes)
		}
		p.changedAt = p.changedAt.Add(regrowAfter)
	}
	return p.size, p.lanes
}

// backOff reduces batching by one step after a lock conflict. It ignores a batch that started before the previous
// step, so that a conflict between two batches counts only once.
func (p *pace) backOff(openedAt, now time.Time, running int) {
	if openedAt.Before(p.changedAt) {
		return
	}
	if p.changedAt = now; p.lanes > 1 {
		p.lanes = max(1, min(p.lanes, running)/2)
	} else {
		p.size = 1
	}
}
