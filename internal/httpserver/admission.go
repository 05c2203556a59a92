package httpserver

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/payonce/payonce/internal/timeouts"
)

const (
	// maxBacklog limits the expected wait for the database. While the wait is longer, new work is refused.
	maxBacklog = 250 * time.Millisecond
	// firstStepsInBacklog is how many requests that start a sequence, such as creating an order before charging it,
	// may run at once while the database is falling behind. With zero, clients that create an order first would be
	// starved by clients that charge in a single request. See AdmitFirstStep.
	firstStepsInBacklog = 16
)

// Admission refuses requests for new work while a server is overloaded, before their bodies are read.
type Admission struct {
	// Limit is the maximum number of admitted requests that run at once. Zero means no limit.
	Limit int
	// Backlog returns the expected wait for the database, or zero if it keeps up.
	Backlog func() time.Duration

	running, firstSteps atomic.Int64
}

// Admit wraps a handler that starts new work.
func (a *Admission) Admit(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		running := a.running.Add(1)
		defer a.running.Add(-1)
		switch {
		case a.Limit > 0 && running > int64(a.Limit):
			w.Header().Set("Connection", "close") // free the connection for other requests
			rejectBusy(w, r)
		case a.Backlog() > timeouts.Scale(maxBacklog):
			rejectBusy(w, r)
		default:
			next(w, r)
		}
	}
}

// AdmitFirstStep is like Admit, for the first request of a sequence, such as creating an order before charging it.
// Under load these requests are refused first, so that clients that are in the middle of a sequence can finish.
func (a *Admission) AdmitFirstStep(next http.HandlerFunc) http.HandlerFunc {
	return a.Admit(func(w http.ResponseWriter, r *http.Request) {
		running := a.firstSteps.Add(1)
		defer a.firstSteps.Add(-1)
		if running > firstStepsInBacklog && a.Backlog() > timeouts.Scale(maxBacklog)/4 {
			rejectBusy(w, r)
			return
		}
		next(w, r)
	})
}

// rejectBusy responds that the server is busy. It logs no error beyond the line in the access log, because an
// overloaded server would flood its log.
func rejectBusy(w http.ResponseWriter, r *http.Request) {
	InfoOf(r.Context()).Outcome = ServerBusy.Code()
	WriteProblem(w, ServerBusy.Problem())
}
