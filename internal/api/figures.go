package api

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/telemetry/metrics"
)

// counters holds the number of requests for each outcome. API.Figures returns a snapshot of it.
type counters struct {
	since                                               time.Time
	requests, replays, conflicts, mismatches, prevented atomic.Int64
}

// Figures returns the numbers of requests, replays and refusals that this server has counted so far.
func (api *API) Figures() metrics.Figures {
	c := &api.counters
	return metrics.Figures{
		Since: c.since, Requests: c.requests.Load(), Replays: c.replays.Load(), Conflicts: c.conflicts.Load(),
		Mismatches: c.mismatches.Load(), Prevented: c.prevented.Load(),
	}
}

func (c *counters) count(outcome guard.Outcome) {
	c.requests.Add(1)
	switch outcome {
	case guard.Replay:
		c.replays.Add(1)
	case guard.Conflict, guard.Gone:
		c.conflicts.Add(1)
	case guard.Mismatch:
		c.mismatches.Add(1)
	default:
	}
}

func (api *API) countCharge(result payments.Result) {
	api.counters.count(result.Outcome)
	if preventedDoubleCharge(result) {
		api.counters.prevented.Add(1)
		api.payments.Metrics().Prevented()
	}
}

func preventedDoubleCharge(result payments.Result) bool {
	wentThrough := result.Response.Status == http.StatusCreated
	switch result.Outcome {
	case guard.Replay:
		return wentThrough
	case guard.Completed:
		return wentThrough && result.Recovered
	case guard.Conflict, guard.Gone, payments.ChargeInProgress, payments.OrderPaid:
		return true
	default:
		return false
	}
}

// recordOutcome records an outcome for the access log and the counters.
func (api *API) recordOutcome(info *httpserver.RequestInfo, outcome guard.Outcome) {
	info.Outcome = string(outcome)
	api.counters.count(outcome)
}
