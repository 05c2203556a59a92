package api

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/proxy"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// outcomesInSQL collects every outcome that the installed functions of a schema assign.
func outcomesInSQL(t *testing.T, schema string) []guard.Outcome {
	t.Helper()
	assigned := regexp.MustCompile(`(?:outcome (?::=|=>) |ROW\(|/\* outcome \*/ )'([a-z_]+)'`)
	var bodies string // without the functions for operators and client packages, whose outcomes reach no API response
	require.NoError(t, pgtest.New(t).Conn(t).QueryRow(t.Context(), `
		SELECT string_agg(prosrc, '') FROM pg_proc WHERE pronamespace = $1::text::regnamespace AND proname !~ '^operator_|_requests?$|^check_replay$'
		   AND proname NOT IN ('settle_doubt', 'open_request_with_note', 'start_in_transaction', 'build_response')`,
		schema).Scan(&bodies))
	found := map[guard.Outcome]bool{}
	for _, match := range assigned.FindAllStringSubmatch(bodies, -1) {
		outcome := guard.Outcome(match[1])
		if schema == "guard" || !slices.Contains(guard.Outcomes(), outcome) {
			found[outcome] = true
		}
	}
	delete(found, "lapsed") // claim_key passes this result of classify_key to take_over, and never returns it
	var outcomes []guard.Outcome
	for outcome := range found {
		outcomes = append(outcomes, outcome)
	}
	slices.Sort(outcomes)
	return outcomes
}

func sorted(outcomes []guard.Outcome) []guard.Outcome {
	slices.Sort(outcomes)
	return outcomes
}

func TestEverySQLOutcomeHasItsConstant(t *testing.T) {
	t.Parallel()
	require.Equal(t, sorted(guard.Outcomes()), outcomesInSQL(t, "guard"))
	require.Equal(t, sorted(payments.SQLOutcomes()), outcomesInSQL(t, "payments"))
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

// apiProblems lists every problem that the payment API can respond with.
func apiProblems() []httpserver.Kind {
	kinds := append(httpserver.Kinds(), unauthorized, notPermitted, fieldInvalid, declined, refundDeclined, refundNotPossible, notificationInvalid,
		notificationFailed, buyerRequired)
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
		if code == httpserver.KeyReused.Code() && problem.Retry == httpserver.RetryNever {
			require.Contains(t, string(page), "The packages and the proxy send retry `never`")
			continue
		}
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
