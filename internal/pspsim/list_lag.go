package pspsim

import (
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// SetListLag delays new entries by the given lag before they appear in a provider's list of account activity: Stripe's
// events, or Alipay's account log. WeChat Pay and 2C2P have no such list. Queries, webhooks and Stripe's lists of
// objects stay current. Zero ends the lag.
func (s *Simulator) SetListLag(provider string, lag time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listLags[provider] = lag
}

// isListed reports whether an entry of the given time is old enough to appear in the provider's list. The
// caller holds mu.
func (s *Simulator) isListed(provider string, at time.Time) bool {
	lag := s.listLags[provider]
	return lag == 0 || !at.Add(lag).After(clock.Now())
}
