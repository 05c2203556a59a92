package payments

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/time/rate"
)

// pacedServer takes every turn that its pace gives it, in steps of simulated time.
type pacedServer struct {
	*pace

	nextTurn time.Time
}

// runSale lets two servers with endless late work share a provider's limit with buyers. It returns the share of the
// buyers' calls that were refused, and the servers' tasks per second.
func runSale(servers []*pacedServer, now *time.Time, length time.Duration, limit, buyers int) (refused, tasks float64) {
	provider, gap := rate.NewLimiter(rate.Limit(limit), limit), time.Second/time.Duration(buyers)
	arrivals := rand.New(rand.NewPCG(1, 2))
	for n := range int(length / gap) {
		*now = now.Add(time.Duration(arrivals.ExpFloat64() * float64(gap)))
		if !provider.AllowN(*now, 1) {
			refused++
			servers[n%len(servers)].slowDown(*now)
		}
		for _, s := range servers {
			for s.nextTurn.Before(*now) {
				if s.adapt(*now, true); provider.AllowN(*now, 1) {
					tasks++
				} else {
					s.slowDown(*now)
				}
				s.nextTurn = now.Add(s.reserve(*now).DelayFrom(*now))
				if s.nextTurn.Equal(*now) {
					s.nextTurn = now.Add(-1)
				}
			}
		}
	}
	return refused / float64(length/gap), tasks / length.Seconds()
}

func TestProviderSetsTheRateOfTwoServers(t *testing.T) {
	t.Parallel()
	for _, base := range []int{10, 100} {
		now, servers := time.Now(), []*pacedServer{{pace: newPace(base)}, {pace: newPace(base)}}
		refused, tasks := runSale(servers, &now, 10*time.Minute, 300, 200)
		require.Less(t, refused, 0.01)
		require.Greater(t, tasks, 60.0, "of the 100 calls a second that the buyers leave")

		runSale(servers, &now, 3*time.Minute, 5000, 200)
		_, tasks = runSale(servers, &now, time.Minute, 5000, 200)
		require.Greater(t, tasks, 400.0, "the limit has been lifted")
	}
}

func TestTwoServersFitIntoALimitFarBelowTheirUsualRate(t *testing.T) {
	t.Parallel()
	now, servers := time.Now(), []*pacedServer{{pace: newPace(100)}, {pace: newPace(100)}}
	runSale(servers, &now, 30*time.Second, 40, 28) // They find the limit.
	refused, tasks := runSale(servers, &now, 10*time.Minute, 40, 28)
	require.Less(t, refused, 0.01)
	require.Greater(t, tasks, 7.0, "of the 12 calls a second that the buyers leave")
}

func TestRateIsHalvedOnceForOneLimitAndReturnsToTheUsualOne(t *testing.T) {
	t.Parallel()
	now, p := time.Now(), newPace(100)
	p.slowDown(now)
	p.slowDown(now.Add(time.Second))
	require.InDelta(t, 50, p.adapt(now.Add(2*time.Second), true), 0)
	for range 10 {
		now = now.Add(halveEvery)
		p.slowDown(now)
	}
	require.InDelta(t, 1, p.adapt(now, false), 0, "the floor")
	now = now.Add(time.Hour)
	require.InDelta(t, 100, p.adapt(now, false), 0)

	require.InDelta(t, 100, p.adapt(now.Add(time.Second), true), 0, "the rate holds nothing back")
	for range 101 {
		p.reserve(now.Add(time.Second))
	}
	require.InDelta(t, 125, p.adapt(now.Add(2*time.Second), true), 0)
	require.InDelta(t, 100, p.adapt(now.Add(time.Hour), false), 0)
}
