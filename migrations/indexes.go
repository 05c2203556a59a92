package migrations

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
)

// missingIndexes returns the statements that build the payment tables' deferred indexes. No result may depend on these
// indexes. A failed build leaves an invalid index with its name.
const missingIndexes = `SELECT s.statement
  FROM (VALUES
           ('outbox_undelivered', 'outbox (created_at)
             WHERE coalesce(delivered_at, withdrawn_at) IS NULL AND (feed_position IS NULL OR attempts > 0)'),
           ('orders_lanes', 'orders (merchant, lane, created_at) WHERE lane IS NOT NULL'),
           ('movements_listed', 'movements
             (merchant COLLATE "POSIX", kind COLLATE "POSIX", movement_id COLLATE "POSIX")'),
           ('movements_listed_back', $$movements
             (merchant, kind COLLATE "POSIX", created_at, movement_id COLLATE "POSIX")
             WHERE kind COLLATE "POSIX" <> 'charge'$$),
           ('movements_queued', $$movements
             (provider COLLATE "POSIX", account COLLATE "POSIX",
              (CASE WHEN queue = 'routine' AND close_at <= due_at THEN 'expired' ELSE coalesce(queue, 'first') END)
                  COLLATE "POSIX", due_at)
             WHERE num_nulls(due_at) = 0$$),
           ('movements_closing', 'movements
             (provider COLLATE "POSIX", account COLLATE "POSIX", greatest(due_at, close_at))
             WHERE num_nulls(due_at) = 0 AND close_at IS NOT NULL'),
           ('order_items_reserved', $$order_items
             (sku COLLATE "POSIX", ordered_at NULLS FIRST) WHERE stock COLLATE "POSIX" = 'reserved'$$),
           ('cases_kind', 'cases (kind COLLATE "POSIX", resolved_at)'),
           ('cases_opened', 'cases (opened_at) WHERE isfinite(opened_at)'),
           ('cases_listed', 'cases (num_nulls(resolved_at), merchant COLLATE "POSIX", opened_at, case_id)'),
           ('cases_listed_kind', 'cases
             (num_nonnulls(resolved_at), merchant COLLATE "POSIX", kind COLLATE "POSIX", opened_at, case_id)')
       ) AS w (name, definition),
       LATERAL (SELECT pg_catalog.bool_and(x.indisvalid) AS valid FROM pg_catalog.pg_index AS x
                 WHERE x.indexrelid = pg_catalog.to_regclass('payments.' || w.name)) AS i,
       LATERAL (VALUES
           (i.valid IS FALSE, 'DROP INDEX CONCURRENTLY payments.' || w.name),
           (i.valid IS NOT TRUE, 'CREATE INDEX CONCURRENTLY ' || w.name || ' ON payments.' || w.definition)
       ) AS s (due, statement)
 WHERE s.due`

const allMissingIndexes = "SELECT guard.missing_indexes() UNION ALL " + missingIndexes

// indexLock is the advisory lock that lets only one process build indexes. The session of a killed process keeps it
// until its build has ended.
const indexLock = 9628173550095227

// listBuilders returns the sessions that have indexLock. It adds those that index our tables without it: an operator,
// or a process behind a pooler.
var listBuilders = fmt.Sprintf(`
SELECT l.pid::bigint
  FROM pg_catalog.pg_locks AS l JOIN pg_catalog.pg_database AS d ON d.oid = l.database
  LEFT JOIN pg_catalog.pg_class AS c ON c.oid = l.relation
  LEFT JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
 WHERE d.datname = pg_catalog.current_database() AND l.granted
   AND (l.locktype = 'advisory' AND (l.classid, l.objid, l.objsubid) = (%d, %d, 1)
        OR n.nspname IN ('guard', 'payments')
           AND l.pid IN (SELECT p.pid FROM pg_catalog.pg_stat_progress_create_index AS p))`,
	int64(indexLock)>>32, int64(indexLock)&(1<<32-1))

// ErrPooled is the error of a server that cannot take indexLock.
var ErrPooled = errors.New("indexes are missing, and a server behind a pooler does not build them: " +
	"run `payonce migrate` directly or through a session pooler")

var indexStatement = regexp.MustCompile(`^(CREATE|DROP) INDEX CONCURRENTLY (?:\w+\.)?(\w+)`)

// Indexes describes the payment tables' deferred indexes that cannot be used yet.
type Indexes struct {
	// Unusable has the name of each index, and "(invalid)" after one that a build has begun and not finished.
	Unusable []string
	// IsBuilding is true while a process builds an index of the payment tables or of the guard.
	IsBuilding bool
}

// InspectIndexes needs only the privileges of a server.
func InspectIndexes(ctx context.Context, conn *pgx.Conn) (found Indexes, err error) {
	// In this order, a build that ends meanwhile does not make its index look abandoned.
	if found.IsBuilding, err = isBuilding(ctx, conn); err != nil {
		return found, err
	}
	statements, err := queryTexts(ctx, conn, missingIndexes)
	state := ""
	for _, statement := range statements {
		if parts := indexStatement.FindStringSubmatch(statement); parts[1] == "DROP" {
			state = " (invalid)"
		} else {
			found.Unusable, state = append(found.Unusable, parts[2]+state), ""
		}
	}
	return found, err
}

func isBuilding(ctx context.Context, conn *pgx.Conn) (exists bool, err error) {
	err = conn.QueryRow(ctx, "SELECT EXISTS ("+listBuilders+")").Scan(&exists)
	return exists, err
}

// indexNewTables builds the deferred indexes in the transaction that creates their tables.
func indexNewTables(ctx context.Context, conn *pgx.Conn) error {
	statements, err := queryTexts(ctx, conn, missingIndexes)
	if err != nil || len(statements) == 0 {
		return err
	}
	return execAll(ctx, conn, strings.ReplaceAll(strings.Join(statements, ";"), " CONCURRENTLY", ""))
}

// buildIndexes builds the indexes that an upgrade leaves out, because building them in its transaction would block
// payments. If another process is building them, it waits until that one has finished or failed.
func buildIndexes(ctx context.Context, m Migrator) error {
	s, err := m.openSession(ctx)
	if err != nil {
		return err
	}
	defer m.watch(ctx, "the index build", listOwnSession+" UNION "+listBuilders)()
	hasTurn, err := s.awaitTurn(ctx)
	if hasTurn {
		err = s.runWithoutTimeouts(ctx, func() error { return insist(ctx, func() error { return s.buildMissing(ctx) }) })
		err = errors.Join(err, s.unlock(ctx, indexLock))
	}
	if err != nil {
		return fmt.Errorf("make indexes: %w", err)
	}
	return nil
}

// awaitTurn takes indexLock. It returns false, without the lock, once no index is missing.
func (s session) awaitTurn(ctx context.Context) (bool, error) {
	for waits := false; ; waits = true {
		if missing, err := queryTexts(ctx, s.Conn, allMissingIndexes); err != nil || len(missing) == 0 {
			return false, err
		}
		if s.isPooled && s.InServer {
			return false, ErrPooled
		}
		isTaken, err := isBuilding(ctx, s.Conn)
		if err != nil {
			return false, err
		}
		if !isTaken {
			if isLocked, err := s.tryLock(ctx, indexLock); err != nil || isLocked {
				return isLocked, err
			}
		}
		if !waits {
			s.report("waiting for another process, which builds indexes")
		}
		if err := pause(ctx, lockPause); err != nil {
			return false, err
		}
	}
}

// buildMissing ignores a failure if no index is missing in the end, because an install of the guard builds some too.
func (s session) buildMissing(ctx context.Context) error {
	statements, err := queryTexts(ctx, s.Conn, allMissingIndexes)
	if err != nil {
		return err
	}
	var failed error
	for _, statement := range statements {
		if parts := indexStatement.FindStringSubmatch(statement); parts != nil && parts[1] == "CREATE" {
			s.report("building the index %s; payments continue meanwhile", parts[2])
		}
		failed = errors.Join(failed, execAll(ctx, s.Conn, statement))
		if s.Conn.IsClosed() {
			return failed
		}
	}
	if left, err := queryTexts(ctx, s.Conn, allMissingIndexes); err != nil || len(left) > 0 {
		return errors.Join(err, failed, fmt.Errorf("%d statements are left to run", len(left)))
	}
	return nil
}
