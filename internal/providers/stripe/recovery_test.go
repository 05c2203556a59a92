package stripe_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/stripe"
	"github.com/payonce/payonce/internal/pspsim"
)

func listEvents(t *testing.T, lister psp.EventLister) ([]string, error) {
	t.Helper()
	var found []string
	err := lister.ListEvents(t.Context(), time.Now().Add(-time.Hour), func(n psp.Notification) error {
		found = append(found, string(n.Event)+" "+n.Mark.OrderID)
		return nil
	})
	return found, err
}

func TestEventsAreListedOldestFirstAcrossPages(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	var want []string
	for n := range 205 {
		provider.Charge(t.Context(), order(fmt.Sprint("order-", n), 1000))
		want = append(want, fmt.Sprint("paid order-", n))
	}
	provider.Refund(t.Context(), refundOf("r1", 300))
	require.NoError(t, simulator.Act("stripe", "order-2", "inquiry"))
	found, err := listEvents(t, provider)
	require.NoError(t, err)
	require.Equal(t, append(want, "refund_partial order-1", "bank_inquiry order-2"), found)

	require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "query", Fault: "rate_limit"}))
	_, err = listEvents(t, provider)
	require.Error(t, err)
}

func TestListRepeatsOnlyItsFailedCalls(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order-1", 1000))
	provider.Refund(t.Context(), refundOf("r1", 300))
	countCalls := func(progress *psp.ListProgress) int {
		before, events := simulator.Requests()["stripe/query"], 0
		require.NoError(t, provider.ListEvents(progress.Attach(t.Context()), time.Now().Add(-time.Hour), func(psp.Notification) error {
			events++
			return nil
		}))
		require.Equal(t, 2, events)
		return simulator.Requests()["stripe/query"] - before
	}
	usual, progress := countCalls(new(psp.ListProgress)), &psp.ListProgress{Retries: 2}
	// Each fault affects one call. The first makes the list call fail. The second only delays the retry, which
	// succeeds. The third makes the look-up for the refund fail.
	for _, fault := range []string{"error_before", "delay", "error_before"} {
		require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "query", Fault: fault, DelayMS: 1}))
	}
	require.Equal(t, usual+2, countCalls(progress))
	require.Equal(t, 1, countCalls(progress), "a second reading needs only the page")
}

// A proxy in front of the simulator delays the requests for intents until all four have arrived. If the adapter sent
// them one at a time, the first would never get a response, and the test would fail.
func TestListLooksUpConcurrentlyAndReadsEachObjectOnce(t *testing.T) {
	t.Parallel()
	const orders = 4
	provider, simulator, server := setup(t, nil)
	var want []string
	for n := range orders {
		provider.Charge(t.Context(), order(fmt.Sprint("order-", n), 1000))
		require.NoError(t, simulator.Act("stripe", fmt.Sprint("order-", n), "inquiry"))
		want = append(want, fmt.Sprint("paid order-", n), fmt.Sprint("bank_inquiry order-", n))
	}
	for _, id := range []string{"r1", "r2"} {
		provider.Refund(t.Context(), refundOf(id, 300))
		want = append(want, "refund_partial order-1")
	}
	var intents atomic.Int32
	arrived := make(chan struct{})
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/payment_intents/") {
			if intents.Add(1) == orders {
				close(arrived)
			}
			select {
			case <-arrived:
			case <-r.Context().Done():
				t.Error("a look-up waited in vain for the others")
			}
		}
		server.Config.Handler.ServeHTTP(w, r)
	}))
	t.Cleanup(relay.Close)
	lister, _, _ := setup(t, func(config *stripe.Config, _ *pspsim.Options) { config.BaseURL = relay.URL + "/stripe" })

	var found []string
	progress := &psp.ListProgress{Concurrency: 16}
	require.NoError(t, lister.ListEvents(progress.Attach(t.Context()), time.Now().Add(-time.Hour), func(n psp.Notification) error {
		found = append(found, string(n.Event)+" "+n.Mark.OrderID)
		return nil
	}))
	require.Equal(t, want, found)
	require.EqualValues(t, orders, intents.Load())
}

func TestObjectsAreListedWithoutPermissionToReadEvents(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string][]told{
		"GET /v1/events": {problem(http.StatusForbidden, "invalid_request_error", "")},
		lists:            {list(intentJSON("pi_2", "canceled"), intentJSON("pi_1", "succeeded"))},
		listsRef:         {list(refundJSON("r1", "failed"), refundJSON("r0", "unreadable"))},
		readsRefund:      {{http.StatusOK, refundJSON("r0", "unreadable"), false}},
		reads:            {intent("succeeded")},
	})
	found, err := listEvents(t, s.provider)
	require.NoError(t, err)
	require.Equal(t, []string{"paid order-1", "refund_reopened order-1", "refund_failed order-1"}, found)
	require.Equal(t, ours, s.provider.Query(t.Context(), psp.Trade{TradeNo: "pi_1"}).Mark)
}

func TestListReportsAPendingRefund(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order-1", 1000))
	require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "refund", Fault: "pending"}))
	require.Equal(t, psp.Pending, provider.Refund(t.Context(), refundOf("r1", 300)).Verdict)
	found, err := listEvents(t, provider)
	require.NoError(t, err)
	require.Equal(t, []string{"paid order-1", "refund_reopened order-1"}, found)
}

func TestRefundWithANewStatusHidesNoOther(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string][]told{
		listsRef: {list(refundJSON("r1", "under_review"), refundJSON("r0", "succeeded"))},
		reads:    {intent("succeeded")},
	})
	found, err := s.provider.ListRefunds(t.Context(), psp.Trade{Number: first, Mark: ours, TradeNo: "pi_1"})
	require.NoError(t, err)
	events := map[string]psp.Event{}
	for _, n := range found {
		events[n.RefundID] = n.Event
	}
	require.Equal(t, map[string]psp.Event{"r0": psp.EventRefundPartial, "r1": psp.EventRefundReopened}, events)
}
