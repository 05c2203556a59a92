package guard

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/internal/connect"
)

const (
	readOnly    = "25006"
	takesWrites = "SELECT pg_catalog.current_setting('transaction_read_only') = 'off'"
	// probePause is the least time between two searches for a host that takes writes.
	probePause = 500 * time.Millisecond
)

// prepareForFailover returns the configuration for the guard's own pools, which pass over a silent host, and leave one
// that takes no writes.
func (g *Guard) prepareForFailover(config *pgxpool.Config) *pgxpool.Config {
	config = g.passOverSilentHosts(config, cmp.Or(config.ConnConfig.ConnectTimeout, connect.ShortWait))
	keepsConnection := config.ConnConfig.OnPgError
	config.ConnConfig.OnPgError = func(conn *pgconn.PgConn, err *pgconn.PgError) bool {
		if err.Code == readOnly {
			g.followPrimary()
		}
		return keepsConnection == nil || keepsConnection(conn, err)
	}
	return config
}

// passOverSilentHosts returns a copy of config whose connections try the next address after a silence of firstWait,
// and leave their pool soon after their host has fallen silent.
func (g *Guard) passOverSilentHosts(config *pgxpool.Config, firstWait time.Duration) *pgxpool.Config {
	changed := config.Copy()
	changed.BeforeConnect = func(ctx context.Context, settings *pgx.ConnConfig) error {
		if config.BeforeConnect != nil {
			if err := config.BeforeConnect(ctx, settings); err != nil {
				return err
			}
		}
		g.hosts.Prepare(ctx, &settings.Config, firstWait)
		connect.LimitCleanup(&settings.Config)
		return nil
	}
	return changed
}

// followPrimary replaces the connections of the guard's pools in the background, if a new connection takes writes.
// Otherwise they stay, because they can still replay. The new one is outside the pools, which may be full.
func (g *Guard) followPrimary() {
	if g.config == nil || !g.isProbing.CompareAndSwap(false, true) {
		return
	}
	go runInBackground(context.Background(), func() {
		defer time.AfterFunc(probePause, func() { g.isProbing.Store(false) })
		ctx, cancel := context.WithTimeout(context.Background(), max(finishTimeout, g.limitClaim()))
		defer cancel()
		var isWritable bool
		err := g.callOutsidePools(ctx, g.config, statement{text: takesWrites, into: []any{&isWritable}})
		switch {
		case err != nil:
		case isWritable:
			slog.Warn("payonce: a new database connection takes writes, so the guard replaces its connections")
			g.claims.Reset()
			g.transactions.Reset()
		default: // The primary may be an address that was passed over while it was silent.
			g.hosts.Forget()
		}
	})
}
