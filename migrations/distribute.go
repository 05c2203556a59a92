package migrations

import (
	"context"
	_ "embed" // the steps in citus/
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

var (
	//go:embed citus/preconditions.sql
	listObstacles string
	//go:embed citus/tables.sql
	distributeTables string
	//go:embed citus/types.sql
	copyTypes string
	//go:embed citus/functions.sql
	delegateFunctions string
	//go:embed citus/workers.sql
	createWorkerTables string
)

const hasCitus = "SELECT EXISTS (SELECT FROM pg_catalog.pg_extension WHERE extname = 'citus')"

// Distribute spreads a migrated database over its Citus workers, by merchant. The argument "listed" names the
// merchants in the merchants file. The data moves in one transaction. Call Distribute again after an interruption, and
// after adding a worker.
func Distribute(ctx context.Context, conn *pgx.Conn, listed []string) error {
	if err := checkCluster(ctx, conn, listed); err != nil {
		return fmt.Errorf("cannot distribute the database: %w", err)
	}
	err := insist(ctx, func() error {
		return pgx.BeginFunc(ctx, conn, func(pgx.Tx) error {
			return execAll(ctx, conn, begin, "SET LOCAL statement_timeout = 0", distributeTables)
		})
	})
	if err != nil {
		return fmt.Errorf("distribute the tables: %w", err)
	}
	// Reinstall the functions in a second transaction. Citus opens another connection to register the types that the
	// functions use, and that connection cannot see the distributed tables until they are committed.
	return Apply(ctx, conn)
}

// rejectWorker returns an error if conn leads to a Citus worker. A schema that was installed directly on a worker
// would prevent distributing the database later.
func rejectWorker(ctx context.Context, conn *pgx.Conn) error {
	var installed, worker bool
	err := conn.QueryRow(ctx, hasCitus).Scan(&installed)
	if installed {
		err = conn.QueryRow(ctx, "SELECT groupid <> 0 FROM pg_catalog.pg_dist_local_group").Scan(&worker)
	}
	if err != nil {
		return fmt.Errorf("check for a Citus worker: %w", err)
	}
	if worker {
		return errors.New("this database is a Citus worker: run payonce migrate on the coordinator")
	}
	return nil
}

func checkCluster(ctx context.Context, conn *pgx.Conn, listed []string) error {
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		var installed bool
		if err := tx.QueryRow(ctx, hasCitus).Scan(&installed); err != nil {
			return err
		}
		if !installed {
			return errors.New("it has no Citus extension; see docs/scaling.md")
		}
		if _, err := tx.Exec(ctx, begin); err != nil {
			return err
		}
		if installed, err := Inspect(ctx, conn); err != nil {
			return err
		} else if installed.IsAhead() {
			return errors.New("a newer payonce has migrated it; use that version")
		}
		rows, _ := tx.Query(ctx, listObstacles, listed)
		obstacles, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if len(obstacles) > 0 {
			return fmt.Errorf("fix this first:\n- %s", strings.Join(obstacles, "\n- "))
		}
		return err
	})
}

// prepareWorkers creates the recovery tables on the Citus workers. It does nothing unless the database is distributed.
// Each worker commits these tables in a transaction of its own, so call this function only after the migration has
// committed.
func prepareWorkers(ctx context.Context, conn *pgx.Conn) error {
	var role string
	err := conn.QueryRow(ctx, "SELECT payments.get_node_role()").Scan(&role)
	if err == nil && role == "coordinator" {
		err = execAll(ctx, conn, begin+"SET LOCAL search_path = pg_catalog;"+createWorkerTables)
	}
	if err != nil {
		return fmt.Errorf("create the workers' recovery tables: %w", err)
	}
	return nil
}
