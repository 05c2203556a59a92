//go:build slow

package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCapacityIsFoundWithinAnEighth(t *testing.T) {
	t.Parallel()
	for _, limit := range []float64{13, 199, 200, 777, 50_000} {
		found, err := searchCapacity(func(rate float64) (bool, error) { return rate <= limit, nil })
		require.NoError(t, err)
		require.LessOrEqual(t, found, limit)
		require.Greater(t, found*9/8, limit)
	}
	_, err := searchCapacity(func(float64) (bool, error) { return false, nil })
	require.ErrorContains(t, err, "does not sustain")
}

// makeTrial has 1,000 buyers, of whom the last quarter wait for lateWait and the others for 250 ms.
func makeTrial(window, lateWait time.Duration, rejections int) *trial {
	t := newTrial()
	t.last.at = t.first.at.Add(window)
	for number := range 1000 {
		t.counts[arrived].Add(1)
		switch {
		case number < rejections:
			t.counts[rejected].Add(1)
		case number < 750:
			t.latencies[charged].Record(250 * time.Millisecond)
		default:
			t.latencies[charged].Record(lateWait)
			t.latencies[chargedLate].Record(lateWait)
		}
	}
	t.last.counts[arrived], t.last.counts[rejected] = 1000, float64(rejections)
	return t
}

func TestACapacityHasKeptItsLimitsForTwentySeconds(t *testing.T) {
	t.Parallel()
	const quick, slow = 300 * time.Millisecond, 500 * time.Millisecond
	require.True(t, makeTrial(20*time.Second, quick, 10).isCapacity())
	require.False(t, makeTrial(19*time.Second, quick, 0).isCapacity(), "too short")
	require.False(t, makeTrial(20*time.Second, quick, 11).isCapacity(), "too many rejected")
	require.False(t, makeTrial(20*time.Second, slow, 0).isCapacity(), "a queue is growing")
	require.False(t, makeTrial(time.Second, quick, 20).isHopeless(2000), "the remaining buyers can make up for it")
	require.True(t, makeTrial(time.Second, quick, 21).isHopeless(2000))
}

func TestCPUTimeIsDividedByTheServedBuyers(t *testing.T) {
	t.Parallel()
	overloaded := makeTrial(10*time.Second, time.Second, 500)
	overloaded.last.work.Database, overloaded.last.work.Own = 3*time.Second, time.Second
	values := map[string]float64{}
	for _, f := range overloaded.listFigures() {
		values[f.Name] = f.Value
	}
	require.InDelta(t, 6, values["PostgreSQL's CPU time per served buyer"], 1e-9)
	require.InDelta(t, 25, values["the simulator's share of all CPU time, with buyers and shop"], 1e-9)
}

func TestBuyersHaveTheDocumentedMix(t *testing.T) {
	t.Parallel()
	var beforeCharge, afterCharge, retries int
	for number := range 1000 {
		b := chooseBuyer(number)
		if b.leavesOrder {
			beforeCharge++
		} else if b.retryAfter > 0 {
			retries++
		}
		if b.leavesCharge {
			afterCharge++
		}
	}
	require.Equal(t, []int{150, 150, 850 / 5}, []int{beforeCharge, afterCharge, retries})
}
