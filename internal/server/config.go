package server

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/telemetry/tracing"
)

// Config holds the settings of a server. Start from DefaultConfig.
type Config struct {
	payments.Policy

	// LacksPrefix says that Policy.NumberPrefix was not given, so the database must have it.
	LacksPrefix bool
	// BatchSize is the most database calls that share a transaction.
	BatchSize int
	// MaxConnections bounds the open client connections. Zero or less means no limit.
	MaxConnections int
	// PurgeEvery is how often the server deletes expired keys, unless pg_cron does that. Zero turns it off.
	PurgeEvery time.Duration
	// EraseAfter is the age at which an order's personal data is erased. Zero means never.
	EraseAfter time.Duration
	// DrainDelay is how long the server keeps serving after SIGTERM while /readyz fails.
	DrainDelay time.Duration
	// StopWithin is how long running requests may take to finish after DrainDelay.
	StopWithin time.Duration
	// Fees is the agreed fee schedule, in the syntax of --fees.
	Fees string
	// AllowUnlisted lets merchants that are not in the merchants file make charges on Citus. It exists so that the
	// API's tests can run there, and no flag sets it. Those charges are normally refused, because unlisted merchants
	// all use the same provider accounts, and Citus cannot keep references unique across merchants.
	AllowUnlisted bool
	// Tracing is nil if tracing is off.
	Tracing *tracing.Tracing
	// Webhooks is the HTTP transport for merchant webhooks. Nil means the default transport.
	Webhooks http.RoundTripper
}

// DefaultConfig returns the settings of a server that was given no flags.
func DefaultConfig() Config {
	service := payments.DefaultConfig()
	return Config{
		Policy: service.Policy, BatchSize: service.BatchSize, MaxConnections: 4096, PurgeEvery: time.Hour, StopWithin: 45 * time.Second,
	}
}

// Validate returns an error that names each flag with an invalid value. It needs no database.
func (c Config) Validate() error {
	_, errFees := c.ParseFees()
	var errPurge error
	if c.PurgeEvery < 0 {
		errPurge = fmt.Errorf("--purge-every is %s, but must be above 0, or 0 to leave the purge to something else", c.PurgeEvery)
	}
	var errErase error
	if c.EraseAfter != 0 && c.EraseAfter < max(c.Checkout, 24*time.Hour) {
		// Erasure also removes payment links, so it must not happen while a buyer can still pay.
		errErase = fmt.Errorf("--erase-after is %s, but must be at least 24h and at least --checkout-time, or 0 for never", c.EraseAfter)
	}
	return errors.Join(c.Policy.Validate(), errFees, errPurge, errErase)
}

// ParseFees returns the fee schedule.
func (c Config) ParseFees() (reconciliation.Terms, error) {
	terms, err := reconciliation.ParseTerms(c.Fees)
	if err != nil {
		return nil, fmt.Errorf("--fees: %w", err)
	}
	return terms, nil
}

// MaxRequests returns how many requests may be starting new work at the same time. It leaves a quarter of the
// connections free for provider webhooks, for reads and for rejecting the excess requests.
func (c Config) MaxRequests() int { return c.MaxConnections - c.MaxConnections/4 }

// HaltAfter is the time from SIGTERM until running provider calls are cancelled.
func (c Config) HaltAfter() time.Duration {
	drain, stop := max(c.DrainDelay, 0), max(c.StopWithin, 0)
	return drain + min(stop, math.MaxInt64-drain)
}
