package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/payonce/payonce/internal/database/citus"
)

// layoutFaultsSQL lists the tables and functions that are placed wrongly on Citus. Each must be distributed by
// merchant, and colocated with the table of idempotency keys.
const layoutFaultsSQL = `
WITH placed AS (
    SELECT logicalrelid::text AS name, colocationid FROM pg_catalog.pg_dist_partition
     WHERE pg_catalog.column_to_column_name(logicalrelid, partkey) IN ('scope', 'merchant')
    UNION ALL
    SELECT objid::regproc::text, colocationid FROM pg_catalog.pg_dist_object WHERE distribution_argument_index IS NOT NULL
)
SELECT coalesce(string_agg(name, ', '), '')
  FROM unnest('{payments.orders, payments.movements, payments.order_items, payments.inventory, payments.journal, payments.outbox,
                payments.cases, payments.order_lookups}'::regclass[]::text[]
              || array_remove(ARRAY[to_regclass('payments.search_terms'), to_regclass('payments.late_changes'), to_regclass('payments.provider_ids'),
                                    to_regclass('payments.deferred_erasures'), to_regclass('payments.returns'),
                                    to_regclass('payments.unreviewed_imports')], NULL)::text[]
              || '{payments.start_charge, payments.start_refund, payments.finish_attempt, payments.apply_webhook}'::regproc[]::text[]) AS name
 WHERE name NOT IN (SELECT p.name FROM placed AS p JOIN placed AS k USING (colocationid) WHERE k.name = 'guard.idempotency_keys'::regclass::text)
   AND EXISTS (SELECT FROM pg_catalog.pg_dist_partition
                WHERE logicalrelid IN ('guard.idempotency_keys'::regclass, 'payments.orders'::regclass, 'payments.movements'::regclass))`

const nodeFaultsSQL = `
SELECT ARRAY(
    SELECT format('%s:%s: %s', nodename, nodeport, CASE WHEN NOT r.success THEN r.result
                  WHEN r.result = 't' THEN 'it has no recovery tables' ELSE 'its Citus metadata is out of date' END)
      FROM pg_catalog.run_command_on_all_nodes($$SELECT pg_catalog.to_regclass('payments.recoveries') IS NULL$$) AS r
      JOIN pg_catalog.pg_dist_node AS n USING (nodeid)
     WHERE NOT r.success OR r.result = 't' OR NOT n.metadatasynced)`

// CheckLayout reports a Citus cluster on which an idempotency key and its order could be stored on different workers.
// A failover could then lose one of them and keep the other.
func CheckLayout(ctx context.Context, db citus.DB) ([]Finding, error) {
	var installed bool
	var faults string
	err := db.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_catalog.pg_extension WHERE extname = 'citus')`).Scan(&installed)
	if installed {
		err = db.QueryRow(ctx, layoutFaultsSQL).Scan(&faults)
	}
	if err != nil {
		return nil, fmt.Errorf("read the Citus layout: %w", err)
	}
	if faults == "" {
		return nil, nil
	}
	return []Finding{CitusLayout.newFinding("not distributed by merchant together with the keys: %s", faults)}, nil
}

// HasNodeDown reports whether a Citus node is unreachable or not fully set up. Queries that span merchants may then
// fail.
func (r Report) HasNodeDown() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Code == CitusNode })
}

func checkCitus(ctx context.Context, p *target) ([]Finding, error) {
	found, err := CheckLayout(ctx, p.conn)
	if err != nil || found != nil {
		return found, err
	}
	if distributed, err := citus.IsDistributed(ctx, p.conn); !distributed {
		return nil, err
	}
	var faults []string
	if err := p.conn.QueryRow(ctx, nodeFaultsSQL).Scan(&faults); err != nil {
		return nil, fmt.Errorf("reach the Citus nodes: %w", err)
	}
	for _, fault := range faults {
		found = append(found, CitusNode.newFinding("%s", fault))
	}
	return found, nil
}
