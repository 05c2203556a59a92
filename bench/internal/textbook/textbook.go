// Package textbook implements the idempotency pattern that articles usually describe: the application looks the key
// up, inserts it, does the work and stores the response. Its table has only what that needs. Unlike payonce, it does
// not use fencing tokens, so it cannot take over the key of a request that crashed.
package textbook

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/internal/guard"
)

const (
	schema = `CREATE SCHEMA textbook;
CREATE TABLE textbook.keys (
    id uuid PRIMARY KEY DEFAULT gen_random_uuid(), scope text NOT NULL, key text NOT NULL, UNIQUE (scope, key),
    request_path text NOT NULL, request_hash bytea NOT NULL,
    response_status integer, response_headers jsonb, response_body bytea,
    locked_at timestamptz, completed_at timestamptz, created_at timestamptz NOT NULL, expires_at timestamptz NOT NULL);
CREATE INDEX ON textbook.keys (expires_at)`
	selectSQL = `SELECT request_path, request_hash, completed_at IS NOT NULL, response_status, response_headers, response_body
  FROM textbook.keys WHERE scope = $1 AND key = $2 AND expires_at > now()`
	insertSQL = `INSERT INTO textbook.keys (scope, key, request_path, request_hash, locked_at, created_at, expires_at)
VALUES ($1, $2, $3, $4, now(), now(), now() + $5::interval) ON CONFLICT DO NOTHING`
	updateSQL = `UPDATE textbook.keys SET response_status = $3, response_headers = $4::jsonb, response_body = $5, completed_at = now()
 WHERE scope = $1 AND key = $2`
)

// The reasons why a request does not get its key.
var (
	ErrConflict = errors.New("another request holds the key")
	ErrMismatch = errors.New("the key belongs to another request")
)

// Name is this guard's name in the results.
const Name = "textbook SQL: SELECT, INSERT, UPDATE"

// Install creates the table.
func Install(ctx context.Context, db *benchdb.DB) error {
	if err := db.Exec(ctx, schema); err != nil {
		return err
	}
	return db.Grant(ctx, "textbook")
}

// Statements lists what a pool should prepare.
func Statements() []string { return []string{selectSQL, insertSQL, updateSQL} }

// Find returns the stored response of a request, or nil if its key is new.
func Find(ctx context.Context, pool *pgxpool.Pool, r guard.Request) (*guard.Response, error) {
	var path string
	var hash []byte
	var completed bool
	var status *int
	var response guard.Response
	err := pool.QueryRow(ctx, selectSQL, r.Scope, r.Key).
		Scan(&path, &hash, &completed, &status, &response.Headers, &response.Body)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("look for the key: %w", err)
	case path != r.Path || !bytes.Equal(hash, r.Hash):
		return nil, ErrMismatch
	case !completed:
		return nil, ErrConflict
	}
	response.Status = *status
	return &response, nil
}

// Claim looks a new key up and inserts it, in a commit of its own.
func Claim(ctx context.Context, pool *pgxpool.Pool, r guard.Request) error {
	found, err := Find(ctx, pool, r)
	if err != nil {
		return err
	}
	if found != nil {
		return errors.New("a new key is known already")
	}
	return Insert(ctx, pool, r)
}

// Insert claims a key that Find did not find.
func Insert(ctx context.Context, pool *pgxpool.Pool, r guard.Request) error {
	tag, err := pool.Exec(ctx, insertSQL, r.Scope, r.Key, r.Path, r.Hash, guardops.TTL)
	if err != nil {
		return fmt.Errorf("insert the key: %w", err)
	}
	if tag.RowsAffected() == 0 {
		return ErrConflict
	}
	return nil
}

// Store writes a response of typical size for a claimed key.
func Store(ctx context.Context, pool *pgxpool.Pool, r guard.Request) error {
	return StoreResponse(ctx, pool, r, guardops.Response())
}

// StoreResponse writes the response of a claimed key.
func StoreResponse(ctx context.Context, pool *pgxpool.Pool, r guard.Request, response guard.Response) error {
	headers, err := guard.EncodeHeaders(response.Headers)
	if err != nil {
		return err
	}
	if _, err := pool.Exec(ctx, updateSQL, r.Scope, r.Key, response.Status, headers, response.Body); err != nil {
		return fmt.Errorf("store the response: %w", err)
	}
	return nil
}
