//go:build slow && unix

package conformance_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// runRejections shows that no status releases a key whose handler has started, in the apps that commit late. The
// header Rejection says who sends the status, and README.md describes it.
func runRejections(t *testing.T, s *target) {
	for _, status := range []string{"401", "425", "429"} {
		for _, way := range []string{"respond", "throw"} {
			t.Run(way+" "+status, func(t *testing.T) { checkRejectionAfterACharge(t, s, way, status) })
		}
		for _, way := range []string{"limit", "release"} {
			t.Run(way+" "+status, func(t *testing.T) { checkRejectionBeforeACharge(t, s, way, status) })
		}
	}
	const advice = "do not release a key whose handler has started"
	await(t, "the log has the advice", func() bool { return strings.Contains(readFile(t, s.log.Name()), advice) })
	require.Equal(t, 1, strings.Count(readFile(t, s.log.Name()), advice))
}

func checkRejectionAfterACharge(t *testing.T, s *target, way, status string) {
	r := newRequest("/late")
	s.expect(t, r.with("Rejection", way+" "+status), status)
	s.expect(t, r, "409 outcome_unknown")
	require.Len(t, s.psp.charges(r.id), 1)

	// The handler charges again unless its claim is recovered.
	for _, path := range []string{"/late-recovers", "/late-joined"} {
		r = newRequest(path)
		s.expect(t, r.with("Rejection", way+" "+status), status)
		s.expect(t, r, "201", "201 replay")
		require.Len(t, s.psp.charges(r.id), 1, path)
	}
	require.Equal(t, 1, s.countOrders(t, r.id), "the first attempt's row is rolled back")
}

func checkRejectionBeforeACharge(t *testing.T, s *target, way, status string) {
	for _, path := range []string{"/late", "/late-recovers", "/late-joined"} {
		r := newRequest(path)
		s.expect(t, r.with("Rejection", way+" "+status), status)
		require.Zero(t, s.countKeys(t, r.id), path)
		s.expect(t, r, "201", "201 replay")
		s.expectChargesAndOrders(t, r, 1, 1)
	}
}
