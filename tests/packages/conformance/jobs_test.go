//go:build slow && unix

package conformance_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/stretchr/testify/require"
)

// job describes one call of a package's run function. The app makes that call when it gets a POST to path. id is both
// the job's key and its order ID.
// The job inserts the order if it has a transaction, and then calls the provider. If the provider responds 500, the job
// throws. If it responds 503, the job releases the key and throws. Otherwise the job returns the order and
// claim.recovered. A test can change that with fields["then"]: for example, "large" returns an oversized result.
type job struct {
	id, path string
	fields   map[string]any
}

// jobResult is what the app reports about a job. Outcome is "ran", "replayed", or the name of one of run's errors,
// such as "in_doubt". It is "invalid" for bad input, and "error" if the job's function threw.
type jobResult struct {
	Outcome      string          `json:"outcome"`
	Value        json.RawMessage `json:"value"`
	RetryAfterMS float64         `json:"retry_after_ms"`
}

// jobArguments is deliberately not in canonical form. canonicalArguments is the same value in canonical form.
const (
	jobArguments       = `{"to": "Zo\u00eb 😀", "amount": 500, "tags": [true, null, 1.5, "<a&b>"]}`
	canonicalArguments = `{"amount":500,"tags":[true,null,1.5,"<a&b>"],"to":"Zoë 😀"}`
)

func newJob(path string) job {
	id := uuid.New().String()
	return job{id, path, map[string]any{"scope": "payouts", "key": id, "order_id": id, "arguments": json.RawMessage(jobArguments)}}
}

func (j job) with(name string, value any) job {
	j.fields = maps.Clone(j.fields)
	j.fields[name] = value
	return j
}

func (j job) formatValue(recovered bool) string {
	value, _ := json.Marshal(map[string]any{"order": j.id, "recovered": recovered})
	return string(value)
}

// runJob delivers a job to the app. Like a queue, it delivers the job again for as long as the outcome is
// "unavailable".
func (s *target) runJob(ctx context.Context, j job) (result jobResult) {
	body, err := json.Marshal(j.fields)
	if err != nil {
		return jobResult{Outcome: err.Error()}
	}
	for deadline := time.Now().Add(patience); ; time.Sleep(200 * time.Millisecond) {
		got := s.sendOnce(ctx, newRequest(j.path).withBody(string(body)))
		if result = (jobResult{}); got.status != http.StatusOK || json.Unmarshal([]byte(got.body), &result) != nil {
			return jobResult{Outcome: got.summary() + " " + got.body}
		}
		if result.Outcome != "unavailable" || time.Now().After(deadline) {
			return result
		}
		timedOut.Store(j.id, true)
	}
}

// runJobWhileHeld also delivers a job again while it is in progress, for as long as mayBeHeld allows it.
func (s *target) runJobWhileHeld(ctx context.Context, j job, mayBeHeld func() bool) jobResult {
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		got := s.runJob(ctx, j)
		if got.Outcome != "in_progress" || !mayBeHeld() || time.Since(began) > lessThanLease {
			return got
		}
	}
}

// expectJob delivers the same job once for each outcome, and checks that it gets those outcomes in order. It returns
// the last result.
func (s *target) expectJob(t *testing.T, j job, outcomes ...string) (got jobResult) {
	t.Helper()
	for _, outcome := range outcomes {
		got = s.runJobWhileHeld(t.Context(), j, func() bool { return outcome != "in_progress" && hasTimedOut(j.id) })
		require.Equal(t, outcome, got.Outcome)
	}
	return got
}

// expectCalls checks how often a job called the provider, and that every call had the same downstream key.
func (s *target) expectCalls(t *testing.T, j job, calls int) {
	t.Helper()
	keys := s.psp.charges(j.id)
	require.Len(t, keys, calls)
	for _, key := range keys {
		require.Regexp(t, `^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`, key)
		require.Equal(t, keys[0], key)
	}
}

func checkJobs(t *testing.T, s *target) {
	paths := []string{"/jobs"}
	if strings.Contains(s.runtime, "python") {
		paths = append(paths, "/jobs/sync")
	}
	for _, path := range paths {
		for name, check := range map[string]func(*testing.T, *target, string){
			"replay": checkJobReplay, "50 duplicates": checkJobDuplicates, "exceptions": checkJobExceptions, "results": checkJobResults,
			"bad input": checkJobInput,
		} {
			t.Run(path[1:]+"/"+name, func(t *testing.T) { check(t, s, path) })
		}
	}
}

func checkJobReplay(t *testing.T, s *target, path string) {
	j := newJob(path)
	require.JSONEq(t, j.formatValue(false), string(s.expectJob(t, j, "ran").Value))
	require.JSONEq(t, j.formatValue(false), string(s.expectJob(t, j.with("arguments", json.RawMessage(canonicalArguments)), "replayed").Value))
	s.expectJob(t, j.with("arguments", json.RawMessage(strings.Replace(jobArguments, "500", "501", 1))), "mismatch")
	s.expectJob(t, j.with("arguments", nil), "mismatch")
	s.expectCalls(t, j, 1)
	s.expectJob(t, j.with("scope", "refunds"), "ran")

	// The packages of all languages must store exactly this row, so that one package can replay a job that another
	// ran.
	hash := sha256.Sum256([]byte(canonicalArguments))
	require.Equal(t, 1, s.count(t, `guard.idempotency_keys WHERE scope = 'payouts' AND key = $1 AND request_path = 'RUN' AND request_hash = $2
		AND response_status = 200 AND convert_from(response_body, 'UTF8')::jsonb = $3::text::jsonb
		AND expires_at - completed_at BETWEEN interval '1094 days 23 hours' AND interval '1095 days 1 hour'`,
		j.id, hash[:], j.formatValue(false)))

	s.expectJob(t, newJob(path).with("key", "提现 "+j.id), "ran", "replayed")
	long := newJob(path).with("arguments", json.RawMessage(`{"a": 0.30000000000000004, "b": 1}`))
	s.expectJob(t, long, "ran")
	s.expectJob(t, long.with("arguments", json.RawMessage(`{"b": 1, "a": 0.30000000000000004}`)), "replayed")
	s.expectJob(t, long.with("arguments", json.RawMessage(`{"a": 0.3, "b": 1}`)), "mismatch")
}

func checkJobDuplicates(t *testing.T, s *target, path string) {
	for _, transaction := range []bool{false, true} {
		j := newJob(path).with("transaction", transaction)
		resume, results := s.psp.pause(t, j.id), make(chan jobResult, 50)
		// Until the provider is called, the key's holder may be a claim that times out and never runs the job.
		isUnstarted := func() bool { return len(s.psp.charges(j.id)) == 0 }
		for range cap(results) {
			go func() { results <- s.runJobWhileHeld(t.Context(), j, isUnstarted) }()
		}
		for range cap(results) - 1 {
			got := <-results
			require.Equal(t, "in_progress", got.Outcome)
			require.Positive(t, got.RetryAfterMS)
		}
		s.expectJob(t, j.with("wait_ms", 200), "in_progress")
		go func() { results <- s.runJob(t.Context(), j.with("wait_ms", 60_000)) }()
		time.Sleep(waiterHeadStart)
		resume()
		require.ElementsMatch(t, []string{"ran", "replayed"}, []string{(<-results).Outcome, (<-results).Outcome})
		s.expectCalls(t, j, 1)
		require.Equal(t, transaction, s.countOrders(t, j.id) == 1)
	}
}

func checkJobExceptions(t *testing.T, s *target, path string) {
	for _, c := range []struct {
		name                  string
		status                int
		recovers, transaction bool
		retry                 string
	}{
		{"unknown", 500, false, false, "in_doubt"},
		{"released", 503, false, false, "ran"},
		{"recovers", 500, true, false, "ran"},
		{"rolled back", 500, false, true, "ran"},
		{"rolled back and recovers", 500, true, true, "ran"},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := newJob(path).with("recovers", c.recovers).with("transaction", c.transaction)
			s.psp.respondWith(j.id, c.status)
			s.expectJob(t, j, "error")
			require.Zero(t, s.countOrders(t, j.id))
			got := s.expectJob(t, j, c.retry)
			if c.retry == "in_doubt" {
				s.expectJob(t, j.with("wait_ms", 600_000), "in_doubt")
				s.expectCalls(t, j, 1)
				return
			}
			require.JSONEq(t, j.formatValue(c.recovers), string(got.Value))
			s.expectJob(t, j, "replayed")
			s.expectCalls(t, j, 2)
			require.Equal(t, c.transaction, s.countOrders(t, j.id) == 1)
		})
	}
	j := newJob(path).with("then", "abandon")
	s.expectJob(t, j, "in_doubt", "in_doubt")
	s.expectCalls(t, j, 1)
}

func checkJobResults(t *testing.T, s *target, path string) {
	for _, transaction := range []bool{false, true} {
		for _, then := range []string{"large", "unserializable"} {
			j := newJob(path).with("then", then).with("transaction", transaction).with("recovers", true)
			require.NotContains(t, []string{"", "null"}, string(s.expectJob(t, j, "ran").Value))
			s.expectJob(t, j, "result_not_stored")
			s.expectCalls(t, j, 1)
			require.Equal(t, transaction, s.countOrders(t, j.id) == 1, "the work is done, although its result is lost")
		}
	}
	j := newJob(path).with("then", "nothing")
	for _, outcome := range []string{"ran", "replayed"} {
		require.Contains(t, []string{"", "null"}, string(s.expectJob(t, j, outcome).Value))
	}
}

func checkJobInput(t *testing.T, s *target, path string) {
	j, before := newJob(path), s.count(t, "guard.idempotency_keys")
	for _, bad := range []job{
		j.with("scope", ""), j.with("scope", strings.Repeat("s", 256)), j.with("scope", "a\x00b"),
		j.with("key", ""), j.with("key", strings.Repeat("k", 256)), j.with("key", "a\x00b"),
		j.with("then", "bad_arguments"), j.with("lease_ms", -1), j.with("wait_ms", -1),
	} {
		require.Equal(t, "invalid", s.runJob(t.Context(), bad).Outcome, "%.300v", bad.fields)
	}
	s.expectCalls(t, j, 0)
	require.Equal(t, before, s.count(t, "guard.idempotency_keys"))
}
