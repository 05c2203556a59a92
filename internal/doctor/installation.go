package doctor

import (
	"context"
	"fmt"
	"strings"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/payments"
)

// CheckPublicKey returns a finding if this database accepts the default API key of `payonce dev`. That key is
// published in the README, so anybody could use it.
func CheckPublicKey(ctx context.Context, db guard.DB) ([]Finding, error) {
	var valid bool
	if err := db.QueryRow(ctx, `SELECT payments.has_public_key()`).Scan(&valid); err != nil {
		return nil, fmt.Errorf("look for the public API key: %w", err)
	}
	if !valid {
		return nil, nil
	}
	return []Finding{PublicKeyValid.newFinding("the API key sk_dev_payonce is valid in this database")}, nil
}

// checkAPIKeys runs CheckPublicKey, except on a development database. A database counts as such if `payonce dev` was
// the last server to start on it.
func checkAPIKeys(ctx context.Context, p *target) ([]Finding, error) {
	stored, err := payments.ReadPolicy(ctx, p.conn)
	if err != nil || stored.Simulated {
		return nil, err
	}
	return CheckPublicKey(ctx, p.conn)
}

func checkCounters(ctx context.Context, p *target) ([]Finding, error) {
	var tables []string
	if err := p.conn.QueryRow(ctx, `SELECT ARRAY(SELECT c.table_name FROM payments.list_lagging_counters() AS c)`).Scan(&tables); err != nil {
		return nil, fmt.Errorf("compare the identity counters with their tables: %w", err)
	}
	if len(tables) == 0 {
		return nil, nil
	}
	return []Finding{CountersBehind.newFinding("the identity counter is below an ID that is in use in %s", strings.Join(tables, ", "))}, nil
}
