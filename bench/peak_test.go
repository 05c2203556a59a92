//go:build slow

package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCapacityIsFoundWithinAnEighth(t *testing.T) {
	t.Parallel()
	for _, limit := range []float64{13, 199, 200, 777, 50_000} {
		for _, estimate := range []float64{0, 150, 1000} {
			found, err := searchCapacity(estimate, func(rate float64) (bool, error) { return rate <= limit, nil })
			require.NoError(t, err)
			require.LessOrEqual(t, found, limit)
			require.Greater(t, found*9/8, limit)
		}
	}
	_, err := searchCapacity(0, func(float64) (bool, error) { return false, nil })
	require.ErrorContains(t, err, "does not sustain")
}

func TestAGoodEstimateShortensTheSearch(t *testing.T) {
	t.Parallel()
	for _, limit := range []float64{250, 300, 370} {
		trials := 0
		_, err := searchCapacity(300, func(rate float64) (bool, error) { trials++; return rate <= limit, nil })
		require.NoError(t, err)
		require.Equal(t, 3, trials)
	}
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
