package doctor

import (
	"context"
	"fmt"
	"strings"
)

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
