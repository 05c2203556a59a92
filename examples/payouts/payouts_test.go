//go:build slow

package payouts_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const day = 24 * time.Hour

// deal returns the faults of 50 withdrawals, in random order.
func deal(random *rand.Rand) []fault {
	deck := slices.Repeat([]fault{duplicated, rateLimited, requestLost, responseLost, listLags, finishedLate, refused, refusalLost}, 3)
	deck = append(deck, killedBefore, killedAfter, forgottenListed, forgottenListed, forgottenUnlisted, paidThenInvalid, neverFinished)
	deck = append(deck, slices.Repeat([]fault{none}, 50-len(deck))...)
	random.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
	return deck
}

// findPaidTwice returns the withdrawals that have more than one transfer. It reads only Stripe's records.
func findPaidTwice(s *system, withdrawals ...withdrawal) (ids []string) {
	for _, w := range withdrawals {
		if len(s.stripe.read(w.ID).transfers) > 1 {
			ids = append(ids, w.ID)
		}
	}
	return ids
}

// waitForStuck waits until each withdrawal's fault has occurred and the worker has retried. A resend by Stripe's SDK
// does not count as a retry.
func waitForStuck(s *system, withdrawals ...withdrawal) {
	s.waitFor("the lasting faults", func() bool {
		return !slices.ContainsFunc(withdrawals, func(w withdrawal) bool {
			h := s.stripe.read(w.ID)
			return !h.struck || h.posts <= sdkRequests
		})
	})
}

// Two workers pay withdrawals while the test injects faults and kills workers. Then a day passes, Stripe forgets its
// idempotency keys, and every withdrawal is queued again. A day later, the reconciler has settled the rest.
func TestNobodyIsPaidTwice(t *testing.T) {
	t.Parallel()
	batches := 10
	if testing.Short() {
		batches = 1
	}
	random := rand.New(rand.NewPCG(*seed, 1))
	s := startSystem(t, "worker.js", 2)
	randomKills := 0
	// deliverAndKill queues a batch of withdrawals, and kills one of the two workers at a random moment during that
	// batch.
	deliverAndKill := func(batch []withdrawal) {
		countResults := func() int { return strings.Count(s.results.String(), "\n") }
		moment := countResults() + 1 + random.IntN(len(batch)/3)
		s.deliver(batch...)
		s.waitFor("the moment of a kill", func() bool { return countResults() >= moment })
		time.Sleep(time.Duration(random.IntN(50)) * time.Millisecond)
		victim := random.IntN(2)
		if workers := s.listWorkers(); len(workers) > 0 {
			s.kill(workers[victim%len(workers)])
			randomKills++
		}
	}

	var all, passing, lasting []withdrawal
	for range batches {
		var batch []withdrawal
		for _, f := range deal(random) {
			w := s.request(fmt.Sprintf("withdrawal-%d", len(all)), f)
			all, batch = append(all, w), append(batch, w)
			if f == duplicated {
				batch = append(batch, w)
			}
			if f.lastsADay() {
				lasting = append(lasting, w)
			} else {
				passing = append(passing, w)
			}
		}
		deliverAndKill(batch)
		s.waitForResults(passing...)
	}
	waitForStuck(s, lasting...)
	s.passTime(day)
	for batch := range slices.Chunk(all, 50) {
		deliverAndKill(batch)
	}
	s.waitForResults(passing...)
	s.waitForDoubt(lasting...)
	s.passTime(day)
	results := s.waitForResults(all...)

	require.Empty(t, findPaidTwice(s, all...))
	counts := map[string]int{}
	for _, w := range all {
		h := s.stripe.read(w.ID)
		about := fmt.Sprintf("%s: %+v, %+v", w.ID, h, results[w.ID])
		want, transfers, outcome := result{ID: w.ID}, 1, "paid"
		switch h.fault {
		case refused, refusalLost:
			want.Refused, transfers, outcome = "balance_insufficient", 0, "refused"
		case neverFinished:
			want.Refused, transfers, outcome = "never_made", 0, "never made"
		default:
			want.Transfer = strings.Join(h.transfers, "")
		}
		assert.Len(t, h.transfers, transfers, about)
		for _, got := range results[w.ID] {
			if got.Replayed {
				counts["replayed deliveries"]++
			}
			got.Replayed = false
			assert.Equal(t, want, got, about)
		}
		assert.True(t, h.struck || h.fault == none || h.fault == duplicated, "the fault did not strike; %s", about)
		counts[outcome]++
		counts["deliveries"] += len(results[w.ID])
		counts["lookups"] += h.lookups
		counts["lookups that missed a transfer"] += h.emptyLookups
		counts["replays by Stripe"] += h.replays
	}
	log := s.log.String()
	counts["kills"], counts["kills at random moments"], counts["forgotten keys"] = s.kills, randomKills, s.stripe.forgotten
	counts["stalled jobs"] = strings.Count(log, "is delivered again")
	counts["retries while in progress"] = strings.Count(log, "InProgressError")
	counts["lost responses that a job noticed"] = strings.Count(log, "StripeConnectionError")
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%5d %s", counts[what], what)
		assert.Positive(t, counts[what], what)
	}
	assert.GreaterOrEqual(t, counts["replayed deliveries"], len(passing))
}

const noteOption = "note: { kind: 'payout', id: withdrawal.id }, "

// The first worker has no note, as before the deploy that adds it.
func TestEarlierDoubtIsReconciled(t *testing.T) {
	t.Parallel()
	s := startSystem(t, mutate(t, noteOption, ""), 1)
	w := s.request("withdrawal-1", forgottenUnlisted)
	s.deliver(w)
	waitForStuck(s, w)
	s.script = "worker.js"
	s.passTime(day)
	s.waitForDoubt(w)
	s.passTime(day)
	require.Equal(t, "tr_0_withdrawal-1", s.waitForResults(w)[w.ID][0].Transfer)
	require.Empty(t, findPaidTwice(s, w))
}

// Each case removes one safeguard from worker.js. That must cause a double payment, and findPaidTwice must detect it.
func TestBrokenJobsPayTwice(t *testing.T) {
	t.Parallel()
	mutations := []struct {
		name, old, replacement string
		fault                  fault
	}{
		{"without the note", noteOption, "", forgottenUnlisted},
		{"with Stripe's key and without run", "guard.run(", "(async (_, key, __, work) => ({ value: await work({ downstreamKey: key }) }))(", forgottenListed},
	}
	if testing.Short() {
		mutations = mutations[:1]
	}
	for _, mutation := range mutations {
		t.Run(mutation.name, func(t *testing.T) {
			t.Parallel()
			s := startSystem(t, mutate(t, mutation.old, mutation.replacement), 1)
			w := s.request("withdrawal-1", mutation.fault)
			s.deliver(w)
			waitForStuck(s, w)
			require.Empty(t, findPaidTwice(s, w), "Stripe's key protects the job for a day")
			s.passTime(day)
			s.waitForResults(w)
			require.Equal(t, []string{w.ID}, findPaidTwice(s, w))
		})
	}
}

func TestOutcomes(t *testing.T) {
	t.Parallel()
	s := startSystem(t, "worker.js", 1)
	s.env = append(s.env, "LEASE_SECONDS=60") // a busy machine must not cause a second delivery here

	w := s.request("paid", none)
	require.Equal(t, result{ID: w.ID, Transfer: "tr_0_paid"}, s.pay(w))
	require.Equal(t, []string{"amount=500&currency=usd&destination=acct_1&metadata%5Bwithdrawal%5D=paid&transfer_group=paid"}, s.stripe.read(w.ID).forms)
	require.Zero(t, s.stripe.read(w.ID).lookups, "a first attempt needs no lookup")
	var downstreamKey string
	require.NoError(t, s.db.Conn(t).QueryRow(t.Context(),
		`SELECT guard.downstream_key('payouts', 'paid/1', 'RUN', sha256($1))`,
		fmt.Appendf(nil, `{"amount":500,"attempt":1,"currency":"usd","destination":"acct_1","id":"paid","requestedAt":%q}`,
			w.RequestedAt)).Scan(&downstreamKey))
	require.Equal(t, downstreamKey, s.stripe.read(w.ID).lastKey, "a retry across a deploy needs the same key at Stripe")
	for _, edit := range []func(*withdrawal){
		func(w *withdrawal) { w.Amount++ },
		func(w *withdrawal) { w.RequestedAt = time.Now().Add(time.Minute).Format(time.RFC3339) },
	} {
		edited := w
		edit(&edited)
		require.Contains(t, s.pay(edited).Parked, "mismatch")
	}
	require.Equal(t, 1, s.stripe.read(w.ID).posts)

	w = s.request("topped-up", refused)
	require.Equal(t, result{ID: w.ID, Refused: "balance_insufficient"}, s.pay(w))
	s.stripe.plan(w.ID, none)
	require.Equal(t, result{ID: w.ID, Refused: "balance_insufficient", Replayed: true}, s.pay(w))
	w.Attempt++
	require.Equal(t, result{ID: w.ID, Transfer: "tr_0_topped-up"}, s.pay(w), "a new attempt has a new key at Stripe")

	require.Equal(t, "parameter_invalid_integer", s.pay(s.request("invalid", invalid)).Refused)

	w = s.request("late", none)
	w.RequestedAt = time.Now().Add(-2 * day).Format(time.RFC3339)
	require.NotEmpty(t, s.pay(w).Transfer, "a first attempt is safe at any time within the TTL")

	w = s.request("older-than-the-ttl", none)
	w.RequestedAt = time.Now().Add(-1096 * day).Format(time.RFC3339)
	s.deliver(w)
	s.waitForDoubt(w)
	require.Empty(t, s.readResults()[w.ID])
	require.Zero(t, s.stripe.read(w.ID).posts, "the guard may have forgotten an earlier attempt")

	for _, requestedAt := range []string{"", "yesterday", time.Now().Add(day).Format(time.RFC3339)} {
		w = s.request("undated", none)
		w.RequestedAt = requestedAt
		require.Contains(t, s.pay(w).Parked, "invalid", requestedAt)
		require.Zero(t, s.stripe.read(w.ID).posts)
	}
}

func TestWaitsForTheDatabase(t *testing.T) {
	t.Parallel()
	s := startSystem(t, "worker.js", 1)
	tx, err := s.db.Conn(t).Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), "LOCK guard.idempotency_keys")
	require.NoError(t, err)
	w := s.request("withdrawal-1", none)
	s.deliver(w)
	s.waitFor("a retry", func() bool { return strings.Contains(s.log.String(), "is retried after") })
	require.Zero(t, s.stripe.read(w.ID).posts)
	require.NoError(t, tx.Rollback(t.Context()))
	require.NotEmpty(t, s.waitForResults(w)[w.ID][0].Transfer)
}
