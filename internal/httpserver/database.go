package httpserver

import (
	"errors"
	"log/slog"
	"net/http"

	"github.com/payonce/payonce/internal/database/postgres"
)

// FailDatabase responds to a request that met a database error: with 503 if a retry may succeed, and otherwise with
// 500. payonce fails closed: it does no work without a claim on the key.
func FailDatabase(w http.ResponseWriter, r *http.Request, log *slog.Logger, err error) {
	if errors.Is(err, postgres.ErrBusy) {
		rejectBusy(w, r)
		return
	}
	info := InfoOf(r.Context())
	log.ErrorContext(r.Context(), "database failed", "error", err)
	kind := DatabaseUnavailable
	if !postgres.IsRetryable(err) {
		kind = InternalError
	}
	info.Outcome = kind.Code()
	WriteProblem(w, kind.Problem())
}
