package api

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/proxy"
	"github.com/payonce/payonce/internal/telemetry/metrics"
)

func TestAnUnknownOutcomeIsLoggedAsAnError(t *testing.T) {
	t.Parallel()
	var logged strings.Builder
	api := &API{log: slog.New(slog.NewTextHandler(&logged, nil))}
	respond := func(outcome guard.Outcome) int {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v1/charges", nil)
		api.writeResult(w, r, payments.Result{Outcome: outcome})
		return w.Code
	}
	require.Equal(t, http.StatusConflict, respond(payments.ChargeInProgress))
	require.Empty(t, logged.String())
	require.Equal(t, http.StatusInternalServerError, respond("brand_new"))
	require.Regexp(t, `level=ERROR .*outcome=brand_new`, logged.String())
}

func TestEveryOutcomeHasItsResponse(t *testing.T) {
	t.Parallel()
	// These outcomes need no problem: they either have a stored response, or never
	// leave package payments.
	noRow := []guard.Outcome{guard.Claimed, guard.Completed, guard.Replay, "superseded", "close_first", "query_first", "list_first", "wait_first", "charge_open"}
	expected := append(guard.Outcomes(), payments.SQLOutcomes()...)
	expected = append(expected, payments.Rejected, payments.OrderBusy, payments.SKUUnknown, payments.StockOutOfRange)
	for _, outcome := range expected {
		_, ok := problemByOutcome[outcome]
		require.Equal(t, !slices.Contains(noRow, outcome), ok, outcome)
	}
	require.Len(t, problemByOutcome, len(expected)-len(noRow))
}

func TestRetryAfterComesExactlyWithSameKey(t *testing.T) {
	t.Parallel()
	api := &API{log: slog.New(slog.DiscardHandler)}
	check := func(respond http.HandlerFunc) string {
		t.Helper()
		w := httptest.NewRecorder()
		respond(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v1/charges", nil))
		var problem httpserver.Problem
		require.NoError(t, json.Unmarshal(w.Body.Bytes(), &problem))
		wait := w.Header().Get("Retry-After")
		require.Equal(t, problem.Retry == httpserver.RetrySameKey, wait != "", problem.Code)
		return wait
	}
	for _, kind := range apiProblems() {
		check(func(w http.ResponseWriter, _ *http.Request) {
			httpserver.WriteProblem(w, problem{Problem: kind.Problem()})
		})
	}
	for outcome := range problemByOutcome {
		require.Contains(t, []string{"", "7"}, check(func(w http.ResponseWriter, r *http.Request) {
			api.writeResult(w, r, payments.Result{Outcome: outcome, RetryAfter: 7 * time.Second})
		}))
	}
	require.Equal(t, "1", check(func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, math.NaN()) }))
	unused, err := pgxpool.New(t.Context(), "postgres://"+freeport.Closed()) // it connects at its first use
	require.NoError(t, err)
	t.Cleanup(unused.Close)
	panics := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("a bug") })
	require.Equal(t, "1", check(httpserver.Observed(api.log, metrics.New(unused, api.log), panics).ServeHTTP))
}

// apiProblems lists every problem that the payment API can respond with.
func apiProblems() []httpserver.Kind {
	kinds := append(httpserver.Kinds(), unauthorized, notPermitted, fieldInvalid, declined, refundDeclined, refundNotPossible, notificationInvalid,
		notificationFailed, buyerRequired, importRejected)
	for _, kind := range problemByOutcome {
		kinds = append(kinds, kind)
	}
	return kinds
}

// problems are those of the API and of the proxy.
func problems() []httpserver.Kind { return append(apiProblems(), proxy.Kinds()...) }

// A problem's type links to docs/problems.md. That page has exactly one section for
// each code, and each section begins with the code's statuses and retry advice.
func TestEveryProblemIsExplained(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/problems.md")
	require.NoError(t, err)
	statuses, retry := map[string][]int{}, map[string]httpserver.Retry{}
	for _, kind := range problems() {
		code, problem := kind.Code(), kind.Problem()
		require.Equal(t, "https://github.com/payonce/payonce/blob/main/docs/problems.md#"+code, problem.Type)
		require.Contains(t, []httpserver.Retry{"", problem.Retry}, retry[code], "%s has two answers to retry", code)
		retry[code] = problem.Retry
		if !slices.Contains(statuses[code], problem.Status) {
			statuses[code] = append(statuses[code], problem.Status)
		}
	}
	var explained []string
	for _, section := range strings.Split(string(page), "\n## ")[1:] {
		code, text, _ := strings.Cut(section, "\n\n")
		// A heading of this form is its own anchor, so the link works.
		require.Regexp(t, "^[a-z][a-z_]*$", code)
		require.NotContains(t, explained, code, "the second section's anchor has a number")
		require.Contains(t, retry, code, "nothing answers with it")
		explained = append(explained, code)
		slices.Sort(statuses[code])
		list := strings.Trim(strings.ReplaceAll(fmt.Sprint(statuses[code]), " ", ", "), "[]")
		explanation, begins := strings.CutPrefix(text, fmt.Sprintf("Status %s, retry `%s`. ", list, retry[code]))
		require.True(t, begins, "%s: %s", code, text)
		require.NotEmpty(t, strings.TrimSpace(explanation), code)
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(retry)), explained)
}
