package doctor

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
)

// checkRequest claims and completes a key as a request does, and rolls that back.
func checkRequest(ctx context.Context, p *target) ([]Finding, error) {
	tx, err := p.conn.Begin(ctx)
	if err != nil {
		return nil, fmt.Errorf("begin a claim: %w", err)
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(ctx)) }()
	switch err := guard.WarmUp(ctx, tx); {
	case err == nil:
		return nil, nil
	case postgres.SQLState(err) == "":
		return nil, err
	case postgres.IsDenied(err) || postgres.SQLState(err) == "25006":
		return nil, nil // other checks report missing privileges and a read-only session
	default:
		return []Finding{RequestsFail.newFinding("%v", err)}, nil
	}
}

// hiddenWarnings lists the places where client_min_messages is set to error, which hides PostgreSQL's warnings. Like
// commitSettings, it looks at role and database settings and at this session.
const hiddenWarnings = `
SELECT 'client_min_messages is error here, by ' || s.source
  FROM pg_catalog.pg_settings AS s
 WHERE s.name = 'client_min_messages' AND s.setting = 'error' AND s.source NOT IN ('database', 'user', 'database user')
UNION ALL
SELECT 'client_min_messages is error for ' || pg_catalog.concat_ws(' in ', 'role ' || r.rolname, 'database ' || d.datname)
  FROM pg_catalog.pg_db_role_setting AS s
 CROSS JOIN LATERAL pg_catalog.unnest(s.setconfig) AS c (entry)
  LEFT JOIN pg_catalog.pg_database AS d ON d.oid = s.setdatabase
  LEFT JOIN pg_catalog.pg_roles AS r ON r.oid = s.setrole
 WHERE c.entry = 'client_min_messages=error'
   AND (s.setdatabase = 0 OR d.datname = pg_catalog.current_database())
 ORDER BY 1`

func checkWarnings(ctx context.Context, p *target) ([]Finding, error) {
	rows, _ := p.conn.Query(ctx, hiddenWarnings)
	places, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("read client_min_messages: %w", err)
	}
	var found []Finding
	for _, place := range places {
		found = append(found, WarningsHidden.newFinding("%s", place))
	}
	return found, nil
}
