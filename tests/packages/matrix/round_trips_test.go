//go:build matrix && unix

package matrix_test

import (
	"math"

	"github.com/stretchr/testify/assert"
)

// compareRoundTrips checks that a quick success costs no more than on the previous release.
// It needs a pool of one, because drivers spend round trips on preparing statements for each connection.
func compareRoundTrips(r *round) {
	old := r.findInstance(r.t, previous, r.environment.pool, nil)
	r.warmUp(old)
	for _, b := range r.buyers {
		before, now := r.measure(b.cell, old), r.measure(b.cell, r.first)
		r.t.Logf("%s: %+v, and on %s %+v", b.cell, now, previous.name, before)
		assert.LessOrEqual(r.t, now.trips, before.trips, b.cell)
		assert.LessOrEqual(r.t, now.commits, before.commits, b.cell)
		b.retry(r.t.Context(), r.first)
	}
}

type traffic struct{ trips, commits int64 }

// measure returns the least traffic of many successes, because a new connection or statement adds some.
func (r *round) measure(c cell, i *instance) traffic {
	i.network.isDistant.Store(true)
	least := traffic{math.MaxInt64, math.MaxInt64}
	for range 16 {
		i.network.trips.Store(0)
		i.network.commits.Store(0)
		if newBuyer(c).send(r.t.Context(), i) == done {
			least.trips = min(least.trips, i.network.trips.Load())
			least.commits = min(least.commits, i.network.commits.Load())
		}
	}
	assert.True(r.t, least.commits > 0 && least.trips < math.MaxInt64, "%s was not measured", c)
	return least
}
