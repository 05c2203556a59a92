// Command go is the fault matrix's shop on net/http and pgx. ../README.md describes its routes.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/guard"
)

const lease = 4 * time.Second

var provider = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

type shop struct {
	guard *guard.Guard
	pool  *pgxpool.Pool
	forms map[string][]guard.Option
}

type order struct {
	ID         string `json:"order_id"`
	WriteFirst bool   `json:"write_first,omitempty"`
}

func callProvider(ctx context.Context, method string, query url.Values, into any) (int, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+os.Getenv("PROVIDER")+"/charges?"+query.Encode(), nil)
	if err != nil {
		return 0, err
	}
	response, err := provider.Do(request)
	if err != nil {
		return 0, err
	}
	if into != nil && response.StatusCode < http.StatusMultipleChoices {
		err = json.NewDecoder(response.Body).Decode(into)
	}
	return response.StatusCode, errors.Join(err, response.Body.Close())
}

func charge(ctx context.Context, form string, claim *guard.Claim, o order) error {
	if claim.Recovered && (form == "recovers" || form == "transaction-recovers") {
		status, err := callProvider(ctx, http.MethodGet, url.Values{"order": {o.ID}}, nil)
		if err != nil || status == http.StatusOK {
			return err
		}
		if status != http.StatusNotFound {
			return fmt.Errorf("the look-up got status %d", status)
		}
	}
	status, err := callProvider(ctx, http.MethodPost, url.Values{"order": {o.ID}, "key": {claim.DownstreamKey}}, nil)
	if err == nil && status != http.StatusCreated {
		err = fmt.Errorf("the charge got status %d", status)
	}
	return err
}

func (s *shop) write(ctx context.Context, form string, claim *guard.Claim, o order) error {
	exec, insert := s.pool.Exec, "INSERT INTO orders (order_id) VALUES ($1)"
	if claim.Tx != nil {
		exec = claim.Tx.Exec
	}
	if form == "recovers" {
		insert = "INSERT INTO orders (order_id) SELECT $1::text WHERE NOT EXISTS (SELECT FROM orders WHERE order_id = $1)"
	}
	_, err := exec(ctx, insert, o.ID)
	return err
}

func (s *shop) buy(ctx context.Context, form string, claim *guard.Claim, o order) error {
	first, second := charge, s.write
	if o.WriteFirst {
		first, second = second, first
	}
	if err := first(ctx, form, claim, o); err != nil {
		return err
	}
	return second(ctx, form, claim, o)
}

func respond(w http.ResponseWriter, status int, body any, err error) {
	if err != nil {
		log.Print(err)
		status, body = http.StatusInternalServerError, map[string]string{"error": "internal"}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}

func (s *shop) serveOrder(form string, findClaim func(*http.Request) *guard.Claim) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var o order
		err := json.NewDecoder(r.Body).Decode(&o)
		if err == nil {
			err = s.buy(r.Context(), form, findClaim(r), o)
		}
		respond(w, http.StatusCreated, order{ID: o.ID}, err)
	}
}

func (s *shop) authenticate(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("X-Login") == "query" {
		if _, err := s.pool.Exec(r.Context(), "SELECT 1"); err != nil {
			respond(w, 0, nil, err)
			return
		}
	}
	http.DefaultServeMux.ServeHTTP(w, r)
}

func findScope(*http.Request) string { return "shop" }

func (s *shop) addRoutes() {
	s.forms = map[string][]guard.Option{
		"default":              {guard.Lease(lease)},
		"recovers":             {guard.Lease(lease), guard.Recovers()},
		"transaction":          {guard.Lease(lease), guard.JoinPool(s.pool)},
		"transaction-recovers": {guard.Lease(lease), guard.JoinPool(s.pool), guard.Recovers()},
	}
	for form, options := range s.forms {
		http.Handle("POST /routes/"+form, s.guard.Middleware(findScope, options...)(s.serveOrder(form, guard.Of)))
	}
	for _, form := range []string{"transaction", "transaction-recovers"} {
		http.Handle("POST /checkout/routes/"+form, s.guardCheckout(s.forms[form]))
	}
	http.Handle("POST /unguarded", s.serveOrder("default", func(r *http.Request) *guard.Claim {
		return &guard.Claim{DownstreamKey: r.Header.Get("Idempotency-Key")}
	}))
	http.HandleFunc("POST /occupy", func(w http.ResponseWriter, r *http.Request) {
		_, err := s.pool.Exec(r.Context(), "SELECT pg_advisory_xact_lock_shared(1)")
		respond(w, http.StatusNoContent, nil, err)
	})
	http.HandleFunc("POST /jobs/{form}", s.serveJob)
	http.HandleFunc("POST /checkout/jobs/{form}", s.serveCheckoutJob)
	s.addReconciler()
}

func run(ctx context.Context) error {
	config, err := pgxpool.ParseConfig(os.Getenv("DATABASE_URL") + "&pool_max_conns=" + os.Getenv("POOL_SIZE"))
	if err != nil {
		return err
	}
	if os.Getenv("POOLER") == "1" {
		config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec
	}
	s := &shop{guard: guard.Must(guard.New(ctx, os.Getenv("DATABASE_URL")))}
	defer s.guard.Close()
	if os.Getenv("NEW_POOL") == "1" {
		s.pool, err = pgxpool.New2(ctx, config.ConnString(), pgxpool.Options{})
	} else {
		s.pool, err = pgxpool.NewWithConfig(ctx, config)
	}
	if err != nil {
		return err
	}
	defer s.pool.Close()
	s.addRoutes()

	running, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	handler := guard.StoreResponses(http.HandlerFunc(s.authenticate))
	server := &http.Server{Addr: "127.0.0.1:" + os.Getenv("PORT"), Handler: handler, ReadHeaderTimeout: time.Minute}
	go func() {
		if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal(err)
		}
	}()
	<-running.Done()
	return server.Shutdown(ctx)
}

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}
