// This program uses what 0.10.0 added: a transaction in middleware, a query after the handler has returned, and
// several database hosts. Do not adapt it to later versions.
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/guard"
)

type txKey struct{}

func inTransaction(pool *guard.Pool, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := pgx.BeginFunc(r.Context(), pool, func(tx pgx.Tx) error {
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), txKey{}, tx)))
			return nil
		})
		if err != nil {
			panic(err)
		}
	})
}

func createOrder(w http.ResponseWriter, r *http.Request) {
	tx, _ := r.Context().Value(txKey{}).(pgx.Tx)
	if _, err := tx.Exec(r.Context(), "INSERT INTO orders VALUES ($1)", r.Header.Get("X-Order")); err != nil {
		panic(err)
	}
	w.WriteHeader(http.StatusCreated)
}

func confirmLater(pool *guard.Pool, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r)
		ctx, order := context.WithoutCancel(r.Context()), r.Header.Get("X-Order")
		go func() {
			const confirm = "INSERT INTO confirmations SELECT id FROM orders WHERE id = $1"
			if _, err := pool.Exec(ctx, confirm, order); err != nil {
				log.Print(err)
			}
		}()
	})
}

func main() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	g := guard.Must(guard.New(ctx, os.Getenv("FAILOVER_URL")))
	guarded := g.Middleware(func(*http.Request) string { return "shop" }, guard.JoinPool(pool))
	wrapped := guard.WrapPool(pool)
	http.Handle("POST /orders", guarded(confirmLater(wrapped, inTransaction(wrapped, http.HandlerFunc(createOrder)))))
	server := http.Server{Addr: "127.0.0.1:" + os.Getenv("PORT"), ReadHeaderTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}
