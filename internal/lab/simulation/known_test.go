//go:build simulation

package simulation

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// knownFaults lists the violations that do not fail a run, by the start of their
// signature. The default run fails if an entry no longer occurs.
var knownFaults = []string{
	// Alipay may omit our mark. Without --number-prefix, nothing else tells two systems apart.
	unmarked,
}

// knownSeeds lists the faults that are too rare for the default run, with a seed that shows each.
var knownSeeds = map[uint64]string{
	// The provider's query lags right after a loss, so the retry of a paid charge debits again.
	105836: "retry_debited/alipay/after_loss",
	// A cancel and the automatic refund of a later payment are lost: the order is confirmed, then refunded.
	106173: "payment_returned/stripe/after_loss",
	// The successful retry of a declined refund is lost, and looks like a late success.
	106229: "false_case/refunded_twice//after_loss",
}

func TestKnownSeedsStillFail(t *testing.T) {
	l := newLab(t)
	for seed, signature := range knownSeeds {
		require.Contains(t, l.run(newHistory(seed)).violations, signature, "remove %d from knownSeeds", seed)
	}
}

// These seeds reach sequences that are too rare for the default run.
func TestRareSeedsPass(t *testing.T) {
	l := newLab(t)
	for seed, sequence := range map[uint64]string{
		104955: "Alipay's query lags when the last of several dashboard refunds is reported",
		106429: "an order is canceled during a query's Retry-After",
	} {
		require.Empty(t, l.run(newHistory(seed)).violations, sequence)
	}
}
