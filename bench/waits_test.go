package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAnOpenWaitCountsWithItsLengthSoFar(t *testing.T) {
	t.Parallel()
	var w waits
	for range 49 {
		w.begin(time.Now().Add(time.Hour))()
	}
	w.begin(time.Now().Add(-1000 * time.Hour))
	figures := w.listFigures("close")
	require.Zero(t, figures[0].Value)
	require.InEpsilon(t, 1000*3600, figures[1].Value, 0.01)
	require.InDelta(t, 2, figures[2].Value, 0)
}

func TestOnePercentOfALongSaleCancelsAndOnePercentLosesItsWebhook(t *testing.T) {
	t.Parallel()
	for number := 0; number < 1000; number += 100 {
		require.True(t, chooseBuyer(number+cancellingBuyer).leavesCharge)
		silent := chooseBuyer(number + silentBuyer)
		require.False(t, silent.leavesCharge || silent.leavesOrder)
	}
}
