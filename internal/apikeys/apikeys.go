// Package apikeys creates and revokes the API keys of merchants, and authenticates requests with them.
package apikeys

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/timeouts"
)

// ErrUnknown is returned for an API key that was never made or was revoked.
var ErrUnknown = errors.New("unknown or revoked API key")

const (
	// cacheTTL is how long a known key is accepted without a database call. A revocation takes effect within that time.
	cacheTTL = 5 * time.Second
	// cacheSize is the maximum number of API keys in the cache.
	cacheSize = 10_000
	// unknownKeyPoolDivisor limits the lookups of API keys that this server has never seen to a fraction of the pool,
	// so that somebody who guesses keys cannot use up the connections of real callers.
	unknownKeyPoolDivisor = 4
	// busyWait bounds the wait for a connection.
	busyWait = time.Second
)

const (
	// AuthorizeSQL looks up an API key by its hash. It is exported so that the server can prepare it on each
	// connection.
	AuthorizeSQL = `SELECT coalesce(a.merchant, ''), coalesce(a.may, '') FROM payments.authorize(p_key_hash => $1::bytea) AS a`

	createAPIKeySQL = `SELECT payments.create_api_key(p_key_hash => $1::bytea, p_merchant => $2::text, p_label => $3::text, p_may => $4::text)`

	listKeysSQL = `SELECT k.key_id, k.merchant, k.label, k.created_at, k.revoked_at, k.last_used_at, k.may
  FROM payments.list_api_keys(p_merchant => nullif($1::text, '')) AS k`

	revokeAPIKeySQL = `SELECT k.outcome, k.merchant, k.label, k.revoked_at FROM payments.revoke_api_key(p_key_id => $1::text) AS k`
)

// Permission is what an API key may do.
type Permission string

// Each permission includes those before it.
const (
	MayRead   Permission = "read"
	MayCharge Permission = "charge"
	MayRefund Permission = "refund"
)

var permissions = []Permission{MayRead, MayCharge, MayRefund}

// Includes reports whether this permission is at least the needed one.
func (r Permission) Includes(needed Permission) bool {
	return slices.Index(permissions, r) >= slices.Index(permissions, needed)
}

// Caller is the merchant and the permission of an API key.
type Caller struct {
	Merchant string
	May      Permission
}

// Authenticator finds the merchant of an API key. It looks keys up by their SHA-256 hash,
// so that the time of a comparison reveals nothing about a key.
type Authenticator struct {
	db              guard.DB
	ttl             time.Duration
	unknownKeySlots chan struct{}
	mu              sync.Mutex
	known           map[[sha256.Size]byte]knownCaller
}

type knownCaller struct {
	Caller

	until time.Time
}

// NewAuthenticator creates an Authenticator with an empty cache.
func NewAuthenticator(pool *pgxpool.Pool) *Authenticator {
	return &Authenticator{
		db: postgres.NewBounded(pool, busyWait), ttl: cacheTTL,
		unknownKeySlots: make(chan struct{}, max(1, pool.Config().MaxConns/unknownKeyPoolDivisor)),
		known:           map[[sha256.Size]byte]knownCaller{},
	}
}

// DeriveID returns the ID that logs and payments.list_api_keys show instead of the key.
func DeriveID(apiKey string) string {
	hash := sha256.Sum256([]byte(apiKey))
	return hex.EncodeToString(hash[:8])
}

// admit limits the concurrent lookups of API keys that are not in the cache. It waits for a free slot, and done frees
// that slot again.
func (k *Authenticator) admit(ctx context.Context) (done func(), err error) {
	waiting, cancel := context.WithTimeout(ctx, timeouts.Scale(busyWait))
	defer cancel()
	select {
	case k.unknownKeySlots <- struct{}{}:
		return func() { <-k.unknownKeySlots }, nil
	case <-waiting.Done():
		return nil, fmt.Errorf("%w: too many unknown API keys at once", postgres.ErrBusy)
	}
}

// remembered returns the key's cached caller, or an empty Caller if the entry is missing or has expired. seen reports
// whether the cache has an entry, even an expired one.
func (k *Authenticator) remembered(hash [sha256.Size]byte) (caller Caller, seen bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	known, seen := k.known[hash]
	if seen && time.Now().Before(known.until) {
		return known.Caller, true
	}
	return Caller{}, seen
}

// Caller returns the key's merchant and permission, or ErrUnknown.
func (k *Authenticator) Caller(ctx context.Context, apiKey string) (Caller, error) {
	hash := sha256.Sum256([]byte(apiKey))
	caller, seen := k.remembered(hash)
	if caller.Merchant != "" {
		return caller, nil
	}
	if !seen {
		done, err := k.admit(ctx)
		if err != nil {
			return Caller{}, err
		}
		defer done()
		// Check the cache again. Concurrent requests often have the same new API key, and the first of them may have
		// cached it by now.
		if caller, _ := k.remembered(hash); caller.Merchant != "" {
			return caller, nil
		}
	}
	now := time.Now()
	if err := k.db.QueryRow(ctx, AuthorizeSQL, hash[:]).Scan(&caller.Merchant, &caller.May); err != nil {
		return Caller{}, fmt.Errorf("look up an API key: %w", err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if caller.Merchant == "" {
		delete(k.known, hash)
		return Caller{}, ErrUnknown
	}
	if len(k.known) >= cacheSize {
		clear(k.known)
	}
	k.known[hash] = knownCaller{Caller: caller, until: now.Add(k.ttl)}
	return caller, nil
}

// Create generates a random API key for a merchant and returns it. Only its hash is stored, so the key cannot be read
// again.
func Create(ctx context.Context, db guard.DB, merchant, label string, may Permission) (string, error) {
	var random [32]byte
	_, _ = rand.Read(random[:]) // never fails
	apiKey := "sk_live_" + base64.RawURLEncoding.EncodeToString(random[:])
	return apiKey, store(ctx, db, apiKey, merchant, label, may)
}

// Store is like Create, but for an API key that the caller supplies. The key gets all permissions. Storing it again is
// harmless.
func Store(ctx context.Context, db guard.DB, apiKey, merchant, label string) error {
	return store(ctx, db, apiKey, merchant, label, MayRefund)
}

func store(ctx context.Context, db guard.DB, apiKey, merchant, label string, may Permission) error {
	hash := sha256.Sum256([]byte(apiKey))
	var created bool
	if err := db.QueryRow(ctx, createAPIKeySQL, hash[:], merchant, postgres.Text(label), may).Scan(&created); err != nil {
		return fmt.Errorf("store an API key of merchant %s: %w", merchant, err)
	}
	return nil
}

// Key is what the database stores about an API key.
type Key struct {
	ID        string     `json:"id"`
	Merchant  string     `json:"merchant"`
	Label     string     `json:"label"`
	CreatedAt time.Time  `json:"created_at"`
	RevokedAt *time.Time `json:"revoked_at"`
	// LastUsedAt is the hour in which the key was last accepted.
	LastUsedAt *time.Time `json:"last_used_at"`
	May        Permission `json:"may"`
}

// List returns the API keys of a merchant, or of all merchants if merchant is empty.
func List(ctx context.Context, conn *pgx.Conn, merchant string) ([]Key, error) {
	rows, _ := conn.Query(ctx, listKeysSQL, merchant)
	keys, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Key])
	if err != nil {
		return nil, fmt.Errorf("list the API keys: %w", err)
	}
	return keys, nil
}

// Revoke revokes the API key with this ID. earlier reports that it was already revoked.
// An unknown ID gives ErrUnknown.
func Revoke(ctx context.Context, db guard.DB, id string) (key Key, earlier bool, err error) {
	key.ID = id
	var outcome string
	err = db.QueryRow(ctx, revokeAPIKeySQL, id).Scan(&outcome, &key.Merchant, &key.Label, &key.RevokedAt)
	if errors.Is(err, pgx.ErrNoRows) {
		return Key{}, false, ErrUnknown
	}
	if err != nil {
		return Key{}, false, fmt.Errorf("revoke API key %.20q: %w", id, err)
	}
	return key, outcome == "already", nil
}
