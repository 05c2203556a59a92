//go:build slow && nightly

package payouts_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/nodeexample"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// This test runs the worker against stripe-mock, which rejects any request that Stripe's OpenAPI
// description does not allow.
func TestRequestsFitStripesDescription(t *testing.T) {
	t.Parallel()
	s := startSystem(t, "worker.js", 1)
	s.env = append(s.env, "STRIPE_URL="+psptest.StartStripeMock(t, "../..").String())
	require.Regexp(t, "^tr_", s.pay(s.request("created", none)).Transfer)
	old := s.request("listed", none)
	old.RequestedAt = time.Now().Add(-1096 * day).Format(time.RFC3339)
	require.Regexp(t, "^tr_", s.pay(old).Transfer, "the mock lists its example")
}

func TestReadmeCommands(t *testing.T) {
	t.Parallel()
	nodeexample.FollowReadme(t, "DATABASE_URL="+pgtest.Empty(t).URL, "REDIS_URL="+startRedis(t),
		"STRIPE_URL="+psptest.StartStripeMock(t, "../..").String(), "STRIPE_SECRET_KEY=sk_test_1", "ACCOUNT=acct_1")
}
