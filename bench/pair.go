package main

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"uuid"

	"github.com/jackc/pgx/v5/pgxpool"
)

const pairPath = "/pair"

// pairResponse is an HTTP response as guard.start and guard.finish describe it.
type pairResponse struct {
	status        int
	headers, body string
}

// runPair calls guard.start, and stores the given response with guard.finish if the key is new. It returns the response
// to send, and whether the work would have run.
func runPair(
	ctx context.Context, pool *pgxpool.Pool, key string, request []byte, response pairResponse,
) (sent pairResponse, hasRun bool, err error) {
	var ticket, headers, body *string
	var status *int
	err = pool.QueryRow(ctx, "CALL guard.start('pair', $1, 'POST /capture', $2, $3)", key, string(request), uuid.New()).
		Scan(&ticket, nil, nil, &status, &headers, &body)
	if err != nil {
		return sent, false, err
	}
	if ticket == nil {
		return pairResponse{*status, *headers, *body}, false, nil
	}
	err = pool.QueryRow(ctx, "SELECT * FROM guard.finish($1, $2, $3, $4)", *ticket, response.status, response.body,
		response.headers).Scan(&sent.status, &sent.headers, &sent.body)
	return sent, true, err
}

// servePair returns an empty handler that is guarded by guard.start and guard.finish.
func servePair(pool *pgxpool.Pool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var response pairResponse
		var headers map[string]string
		request, err := io.ReadAll(r.Body)
		if err == nil {
			empty := pairResponse{status: http.StatusNoContent, headers: "{}"}
			response, _, err = runPair(r.Context(), pool, r.Header.Get("Idempotency-Key"), request, empty)
		}
		if err == nil {
			err = json.Unmarshal([]byte(response.headers), &headers)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		for name, value := range headers {
			w.Header().Set(name, value)
		}
		w.WriteHeader(response.status)
		_, _ = io.WriteString(w, response.body)
	}
}
