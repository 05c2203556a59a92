package pspsim

import (
	"encoding/json"
	"net/http"
	"slices"
)

// maxMessages limits how many merchant webhooks are kept. The oldest are dropped
// first.
const maxMessages = 1000

// told is a merchant webhook that payonce posted.
type told struct {
	id   string
	body json.RawMessage
}

// merchant simulates the shop's endpoint for payonce's webhooks about paid
// orders, refunds and cases. Like a real shop, it drops duplicates.
func (s *Simulator) merchant(mux *http.ServeMux) {
	mux.HandleFunc("POST /messages", func(w http.ResponseWriter, r *http.Request) {
		got := told{id: r.Header.Get("Idempotency-Key")}
		if !readJSON(w, r, &got.body) {
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if got.id == "" || !slices.ContainsFunc(s.messages, func(m told) bool { return m.id == got.id }) {
			s.messages = append(s.messages[max(0, len(s.messages)-maxMessages+1):], got)
		}
		w.WriteHeader(http.StatusNoContent)
	})
	mux.HandleFunc("GET /messages", func(w http.ResponseWriter, _ *http.Request) {
		s.mu.Lock()
		bodies := make([]json.RawMessage, len(s.messages))
		for i, m := range s.messages {
			bodies[i] = m.body
		}
		s.mu.Unlock()
		writeJSON(w, http.StatusOK, bodies)
	})
}
