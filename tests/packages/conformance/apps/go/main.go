// Command app is the conformance app in Go, with chi. ../../README.md describes its routes.
// If UPSTREAM is set, its handlers run without the guard middleware, as the service behind `payonce proxy`.
package main

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/go-chi/chi/v5"
	"github.com/go-chi/chi/v5/middleware"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/guard"
)

var isUpstream = os.Getenv("UPSTREAM") != ""

func main() {
	config := must(pgxpool.ParseConfig(os.Getenv("DATABASE_URL")))
	if size, err := strconv.ParseInt(os.Getenv("POOL_SIZE"), 10, 32); err == nil {
		config.MaxConns = int32(size)
	}
	g := must(guard.NewWithConfig(context.Background(), config, os.Getenv("SCHEMA")))
	if limit, err := time.ParseDuration(os.Getenv("CLAIM_TIMEOUT") + "s"); err == nil {
		g.SetClaimTimeout(limit)
	}
	pool := must(pgxpool.NewWithConfig(context.Background(), config))
	router := chi.NewRouter()
	router.Use(middleware.Recoverer, middleware.SetHeader("Access-Control-Allow-Origin", "*"), middleware.Compress(1), authenticate)
	wrap := func(handler http.HandlerFunc, options ...guard.Option) http.Handler {
		if isUpstream {
			return handler
		}
		return g.Middleware(identify, options...)(handler)
	}
	for path, handler := range map[string]http.HandlerFunc{"/charges": charge, "/echo": echo, "/uploads": upload, "/capture": capture, "/unscoped": capture} {
		router.Handle(path, wrap(handler))
	}
	router.Handle("/recovering", wrap(charge, guard.Recovers()))
	router.Handle("/orders", wrap(charge, guard.Transaction()))
	router.Handle("/orders/durable", wrap(charge, guard.Transaction(), guard.DurableClaim()))
	router.Handle("/orders/short-lease", wrap(charge, guard.Transaction(), guard.Lease(time.Second)))
	router.Handle("/waiting", wrap(charge, guard.Wait(time.Minute)))
	router.Handle("/waiting/briefly", wrap(charge, guard.Wait(300*time.Millisecond)))
	router.Handle("/orders/waiting", wrap(charge, guard.Transaction(), guard.Wait(time.Minute)))
	router.Post("/jobs", func(w http.ResponseWriter, r *http.Request) { serveJob(g, w, r) })
	router.Handle("/held", wrap(func(w http.ResponseWriter, r *http.Request) {
		id := readOrder(r).ID
		callProvider(r.Context(), http.MethodPost, id)
		check(pgx.BeginFunc(r.Context(), pool, func(tx pgx.Tx) error {
			check(guard.Of(r).Hold(r.Context(), tx))
			return insert(r.Context(), tx, id)
		}))
		w.WriteHeader(http.StatusCreated)
	}, guard.Recovers()))
	router.With(middleware.Timeout(time.Millisecond)).Handle("/deadline",
		wrap(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	guarded := wrap(capture)
	router.Handle("/twice", wrap(guarded.ServeHTTP))
	router.Post("/parsed", func(w http.ResponseWriter, r *http.Request) {
		r.FormValue("csrf")
		must(io.Copy(io.Discard, r.Body))
		guarded.ServeHTTP(w, r)
	})
	addBenchmarkRoutes(router, g, pool)
	router.Post("/messages", func(w http.ResponseWriter, r *http.Request) {
		ctx, id := r.Context(), readOrder(r).ID
		must(g.Once(ctx, "queue", id, time.Hour, func(tx pgx.Tx) error {
			defer callProvider(ctx, http.MethodPost, id)
			return insert(ctx, tx, id)
		}))
		w.WriteHeader(http.StatusNoContent)
	})
	server := &http.Server{Addr: "127.0.0.1:" + os.Getenv("PORT"), Handler: router, ReadHeaderTimeout: time.Minute}
	if !isUpstream {
		server.Handler = guard.StoreResponses(router)
	}
	check(server.ListenAndServe())
}

func authenticate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func identify(r *http.Request) string {
	if r.URL.Path == "/unscoped" {
		return ""
	}
	return r.Header.Get("Authorization")
}

type order struct {
	ID      string `json:"order_id"`
	Padding int    `json:"padding"`
	Then    string `json:"then"`
	SQL     string `json:"sql"`
}

func readOrder(r *http.Request) (o order) {
	check(json.NewDecoder(r.Body).Decode(&o))
	return o
}

func charge(w http.ResponseWriter, r *http.Request) {
	o := readOrder(r)
	claim := &guard.Claim{Recovered: r.Header.Get("Idempotency-Recovered") != "", DownstreamKey: r.Header.Get("Idempotency-Downstream-Key")}
	if !isUpstream {
		claim = guard.Of(r)
	}
	if claim.Tx != nil {
		check(insert(r.Context(), claim.Tx, o.ID))
		must(claim.Tx.Exec(r.Context(), o.SQL))
	}
	status := http.StatusCreated
	if !claim.Recovered || callProvider(r.Context(), http.MethodGet, o.ID) != http.StatusOK {
		status = callProvider(r.Context(), http.MethodPost, o.ID+"?"+claim.DownstreamKey)
	}
	if status == http.StatusServiceUnavailable {
		claim.Release()
		w.Header().Set("Retry-After", "1")
	}
	for name, value := range map[string]string{
		"Location": "/" + o.ID, "Content-Disposition": "attachment", "Set-Cookie": "seen=yes", "Content-Type": "application/json",
	} {
		w.Header().Set(name, value)
	}
	w.WriteHeader(status)
	w.(http.Flusher).Flush()
	if o.Then == "break" {
		panic(http.ErrAbortHandler)
	}
	check(json.NewEncoder(w).Encode(map[string]string{"order_id": o.ID, "padding": strings.Repeat(".", o.Padding)}))
	if o.Then != "" {
		panic("after the response")
	}
}

func echo(w http.ResponseWriter, r *http.Request) {
	body, tag := must(io.ReadAll(r.Body)), r.URL.Query().Get("tag")
	w.Header().Set("Content-Type", "application/octet-stream")
	if tag == "gzip" {
		w.Header().Set("Content-Encoding", tag)
		packed := gzip.NewWriter(w)
		must(packed.Write(body))
		check(packed.Close())
		return
	}
	w.Header().Set("ETag", tag)
	must(w.Write(body))
}

func upload(w http.ResponseWriter, r *http.Request) {
	must(io.Copy(w, must(must(r.MultipartReader()).NextPart())))
}

func capture(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }

func insert(ctx context.Context, tx pgx.Tx, id string) error {
	mode := pgx.QueryExecModeCacheStatement
	if os.Getenv("PGBOUNCER") != "" { // only for the app's own statement: the guard needs no setting
		mode = pgx.QueryExecModeExec
	}
	_, err := tx.Exec(ctx, "INSERT INTO orders VALUES ($1)", mode, id)
	return err
}

func callProvider(ctx context.Context, method, path string) int {
	response, err := http.DefaultTransport.RoundTrip(must(http.NewRequestWithContext(ctx, method, "http://"+os.Getenv("PROVIDER")+"/"+path, nil)))
	check(err)
	check(response.Body.Close())
	if response.StatusCode == http.StatusInternalServerError {
		panic("the provider failed")
	}
	return response.StatusCode
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
