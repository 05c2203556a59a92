package outbox

import (
	"context"
	"sync"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

const (
	backlogPage = 500
	// After a successful delivery, the sender retries the merchant's failed events without waiting for their backoff.
	// backlogRest is the minimum pause before it does so again. An event that first fails during the pause is retried
	// soon anyway, because its backoff is still short.
	backlogRest = 10 * time.Second

	advanceSQL = `SELECT payments.advance_backlog(p_merchant => $1::text, p_after => $2::timestamptz, p_limit => $3::int)`
)

// backlogPasses limits how often advanceBacklog goes through a merchant's failed events (a pass). It allows one pass
// per merchant at a time, with a pause between passes.
type backlogPasses struct {
	mu sync.Mutex
	// restsUntil has, for each merchant, the time when the next pass may start. The zero time means that a pass is
	// running.
	restsUntil map[string]time.Time
}

func (p *backlogPasses) begin(merchant string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if until, known := p.restsUntil[merchant]; known && (until.IsZero() || clock.Now().Before(until)) {
		return false
	}
	p.restsUntil[merchant] = time.Time{}
	return true
}

// end records that a pass through the merchant's failed events has finished, and sets the pause before the next pass.
// A slower pass gets a longer pause, so that a huge backlog takes little of the database's time.
func (p *backlogPasses) end(merchant string, began time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := clock.Now()
	p.restsUntil[merchant] = now.Add(max(backlogRest, restFactor*now.Sub(began)))
}

// advanceBacklog makes a merchant's failed events due without waiting for their backoff. It does so only after a
// successful delivery, which shows that the merchant's endpoint is up again.
func (s *Sender) advanceBacklog(ctx context.Context, result recordParams) error {
	if !result.Delivered || !s.passes.begin(result.Merchant) {
		return nil
	}
	defer s.passes.end(result.Merchant, clock.Now())
	for after := (*time.Time)(nil); ; {
		var page struct {
			Advanced int        `json:"advanced"`
			Next     *time.Time `json:"next"`
		}
		if err := s.call(ctx, &page, advanceSQL, result.Merchant, after, backlogPage); err != nil {
			return err
		}
		if page.Advanced > 0 {
			s.Wake()
		}
		if after = page.Next; after == nil {
			return nil
		}
	}
}
