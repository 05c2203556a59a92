//go:build slow

package load_test

import (
	"context"
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/load"
)

func TestTurnsAreEqualAndLeaveOutTheCostOfSwitching(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var ops []*load.Op
		last, successions := 0, map[[2]int]bool{}
		for i := range 3 {
			ops = append(ops, load.NewOp("route", func(context.Context, int, int64) error {
				if last != i {
					successions[[2]int{last, i}], last = true, i
					time.Sleep(10 * time.Millisecond)
				}
				time.Sleep(time.Duration(i+1) * time.Millisecond)
				return nil
			}))
		}
		turns, random := load.Turns{Unmeasured: 1, Measured: 2, For: time.Second}, rand.New(rand.NewPCG(1, 2))
		samples, err := turns.RunRound(t.Context(), random, ops)
		require.NoError(t, err)
		require.Len(t, successions, 6, "each operation must follow each other one")
		for i, sample := range samples {
			require.Equal(t, samples[0].Histogram.TotalCount(), sample.Histogram.TotalCount())
			require.InEpsilon(t, (i+1)*1e6, sample.Histogram.Max(), 0.01)
		}

		_, err = turns.RunRound(t.Context(), random, []*load.Op{
			load.NewOp("failing", func(_ context.Context, _ int, number int64) error {
				return map[int64]error{20: io.EOF}[number]
			}),
		})
		require.ErrorIs(t, err, io.EOF)
	})
}
