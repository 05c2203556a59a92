package main

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/textbook"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
)

// addSQLRoutes adds the routes of a handler that makes the same SQL calls as the packages.
func addSQLRoutes(routes *http.ServeMux, pool *pgxpool.Pool) {
	handle := func(route string, work func(w http.ResponseWriter, r *http.Request, key string, body []byte) error) {
		routes.HandleFunc("POST "+routePaths[route], func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			if err == nil {
				err = work(w, r, r.Header.Get("Idempotency-Key"), body)
			}
			if err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
		})
	}
	routes.HandleFunc("POST "+routePaths[routeUnguarded], respondEmpty)
	handle(routeFloor, func(w http.ResponseWriter, r *http.Request, key string, body []byte) error {
		if _, err := pool.Exec(r.Context(), "INSERT INTO floor_keys (key) VALUES ($1)", key); err != nil {
			return err
		}
		if _, err := pool.Exec(r.Context(), "UPDATE floor_keys SET body = $2 WHERE key = $1", key, body); err != nil {
			return err
		}
		w.WriteHeader(http.StatusNoContent)
		return nil
	})
	describe := func(key string, body []byte) guard.Request {
		hash := sha256.Sum256(body)
		return guard.Request{Scope: "sql", Key: key, Path: "POST /capture", Hash: hash[:]}
	}
	handle(routeTextbookSQL, func(w http.ResponseWriter, r *http.Request, key string, body []byte) error {
		request, response := describe(key, body), guard.Response{Status: http.StatusNoContent}
		stored, err := textbook.Find(r.Context(), pool, request)
		if err != nil {
			return err
		}
		if stored != nil {
			httpserver.WriteReplay(w, *stored)
			return nil
		}
		if err := textbook.Insert(r.Context(), pool, request); err != nil {
			return err
		}
		if err := textbook.StoreResponse(r.Context(), pool, request, response); err != nil {
			return err
		}
		w.WriteHeader(response.Status)
		return nil
	})
	handle(routeNewKey, func(w http.ResponseWriter, r *http.Request, key string, body []byte) error {
		attempt := guard.Attempt{Request: describe(key, body), Lease: guardops.Lease, TTL: guardops.TTL}
		result, err := attempt.Open(r.Context(), pool)
		if err == nil && result.Outcome == guard.Claimed {
			result, err = attempt.Store(r.Context(), pool, guard.Response{Status: http.StatusNoContent})
		}
		switch {
		case err != nil:
			return err
		case result.Outcome == guard.Completed:
			w.WriteHeader(http.StatusNoContent)
		case result.Outcome == guard.Replay:
			httpserver.WriteReplay(w, result.Response)
		default:
			return fmt.Errorf("the guard returned %s", result.Outcome)
		}
		return nil
	})
}

func respondEmpty(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	w.WriteHeader(http.StatusNoContent)
}
