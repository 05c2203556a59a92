package doctor

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/guard/guardsql"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/migrations"
)

// checkSchema compares the database's schema version with the one that this program needs. A database with only the
// guard has no schema version; checkGuardVersion checks such a database.
func checkSchema(ctx context.Context, p *target) ([]Finding, error) {
	if !p.guard && !p.payments {
		return []Finding{SchemaMissing.newFinding("schemas guard and payments do not exist in this database")}, nil
	}
	if !p.payments {
		return nil, nil
	}
	var readable *bool
	err := p.conn.QueryRow(ctx, `
		SELECT pg_catalog.has_table_privilege(pg_catalog.to_regclass($1), 'SELECT')`, migrations.VersionTable).Scan(&readable)
	if err != nil {
		return nil, fmt.Errorf("look for the schema's version: %w", err)
	}
	want := migrations.Newest
	if readable == nil {
		return []Finding{SchemaOld.newFinding("the database has no table %s, this program needs schema version %d",
			migrations.VersionTable, want)}, nil
	}
	if !*readable {
		return []Finding{SchemaHidden.newFinding("no right to read %s", migrations.VersionTable)}, nil
	}
	installed, err := migrations.Inspect(ctx, p.conn)
	if err != nil {
		return nil, err
	}
	const versions = "the database has %v, this program has %v"
	switch have := installed.Schema; {
	case installed.IsAhead():
		return []Finding{ReleaseNewer.newFinding(versions, installed, migrations.Own)}, nil
	case installed.HasOlderFunctions():
		return []Finding{FunctionsOld.newFinding(versions, installed, migrations.Own)}, nil
	case have < want:
		return []Finding{SchemaOld.newFinding("the database has schema version %d, this program needs %d", have, want)}, nil
	case have > want:
		return []Finding{SchemaNew.newFinding("the database has schema version %d, this program knows %d", have, want)}, nil
	case !installed.IsFilled:
		return []Finding{SchemaOld.newFinding("the upgrade to schema version %d is not finished", have)}, nil
	}
	return nil, nil
}

func checkGuardVersion(ctx context.Context, p *target) ([]Finding, error) {
	var have int
	if err := p.conn.QueryRow(ctx, `SELECT guard.version()`).Scan(&have); err != nil {
		return nil, fmt.Errorf("query the guard's version: %w", err)
	}
	switch {
	case have < guardsql.Version:
		return []Finding{GuardOld.newFinding("guard version %d is installed, this program has %d", have, guardsql.Version)}, nil
	case have > guardsql.Version:
		return []Finding{GuardNew.newFinding("guard version %d is installed, this program has %d", have, guardsql.Version)}, nil
	}
	return nil, nil
}

func checkKeyTable(ctx context.Context, p *target) ([]Finding, error) {
	var unlogged bool
	err := p.conn.QueryRow(ctx, `
		SELECT c.relpersistence = 'u'
		  FROM pg_catalog.pg_class AS c
		  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
		 WHERE n.nspname = 'guard' AND c.relname = 'idempotency_keys'`).Scan(&unlogged)
	if err != nil {
		return nil, fmt.Errorf("look at guard.idempotency_keys: %w", err)
	}
	if !unlogged {
		return nil, nil
	}
	return []Finding{KeysUnlogged.newFinding("guard.idempotency_keys is unlogged")}, nil
}

var ourFunction = regexp.MustCompile(`\b((?:guard|payments)\.\w+)\(`)

// listCalledFunctions returns the SQL functions that the server calls.
func listCalledFunctions(p *target) []string {
	statements := append(guard.Statements(), "CALL guard.purge()", "SELECT guard.purge_job()", "SELECT guard.version()")
	if p.payments {
		statements = append(statements, payments.Statements()...)
	}
	var names []string
	for _, statement := range statements {
		for _, match := range ourFunction.FindAllStringSubmatch(statement, -1) {
			names = append(names, match[1])
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// grantsSQL lists the given functions that a role cannot call, because they are missing or because it lacks a privilege on
// them or on their schema. In an open database, payonce_app needs none on a schema: its members are admitted by name.
const grantsSQL = `
SELECT n.name
  FROM pg_catalog.unnest($2::pg_catalog.text[]) AS n (name)
 WHERE NOT EXISTS (
       SELECT
         FROM pg_catalog.pg_proc AS p
         JOIN pg_catalog.pg_namespace AS s ON s.oid = p.pronamespace
        WHERE s.nspname || '.' || p.proname = n.name
          AND (pg_catalog.has_schema_privilege($1::pg_catalog.name, s.oid, 'USAGE')
               OR $1 = 'payonce_app' AND pg_catalog.has_database_privilege('public', current_database(), 'CONNECT'))
          AND pg_catalog.has_function_privilege($1::pg_catalog.name, p.oid, 'EXECUTE'))
 ORDER BY 1`

// wideSQL lists the privileges that should not exist: any that PUBLIC has on our tables and functions, and any that
// payonce_app has on a table, view or sequence.
const wideSQL = `
SELECT CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE 'payonce_app' END || ' may ' || a.privilege_type || ' ' || o.name
  FROM (SELECT c.oid::pg_catalog.regclass::pg_catalog.text, c.relacl, false
          FROM pg_catalog.pg_class AS c
          JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
         WHERE n.nspname IN ('guard', 'payments') AND c.relkind IN ('r', 'p', 'v', 'm', 'S')
        UNION ALL
        SELECT p.oid::pg_catalog.regprocedure::pg_catalog.text,
               coalesce(p.proacl, pg_catalog.acldefault('f', p.proowner)), true
          FROM pg_catalog.pg_proc AS p
          JOIN pg_catalog.pg_namespace AS n ON n.oid = p.pronamespace
         WHERE n.nspname IN ('guard', 'payments')
       ) AS o (name, acl, callable)
 CROSS JOIN LATERAL pg_catalog.aclexplode(o.acl) AS a
 WHERE a.grantee = 0
    OR NOT o.callable AND a.grantee = (SELECT r.oid FROM pg_catalog.pg_roles AS r WHERE r.rolname = 'payonce_app')
 ORDER BY 1`

func checkGrants(ctx context.Context, p *target) ([]Finding, error) {
	var exists bool
	err := p.conn.QueryRow(ctx, `SELECT pg_catalog.to_regrole('payonce_app') IS NOT NULL`).Scan(&exists)
	if err != nil {
		return nil, fmt.Errorf("look for role payonce_app: %w", err)
	}
	if !exists && p.payments {
		return []Finding{GrantsMissing.newFinding("role payonce_app does not exist")}, nil
	}
	var found []Finding
	var lacks []string
	if p.payments { // the guard alone may be installed for any role, or for its owner only
		if lacks, err = p.names(ctx, grantsSQL, "payonce_app", listCalledFunctions(p)); err != nil {
			return nil, err
		}
	}
	if len(lacks) > 0 {
		found = append(found, GrantsMissing.newFinding("payonce_app may not call %s", strings.Join(lacks, ", ")))
	}
	var role string
	if err := p.conn.QueryRow(ctx, `SELECT current_user`).Scan(&role); err != nil {
		return nil, fmt.Errorf("query the role: %w", err)
	}
	mine, err := p.names(ctx, grantsSQL, role, listCalledFunctions(p))
	if err != nil {
		return nil, err
	}
	if len(mine) > len(lacks) {
		found = append(found, RoleWithoutGrants.newFinding("role %s may not call %s", role, strings.Join(mine, ", ")))
	}
	wide, err := p.names(ctx, wideSQL)
	if err != nil {
		return nil, err
	}
	if len(wide) > 0 {
		found = append(found, GrantsTooWide.newFinding("%s", strings.Join(wide, ", ")))
	}
	return found, nil
}

// names collects the text of a one-column query.
func (p *target) names(ctx context.Context, sql string, args ...any) ([]string, error) {
	rows, _ := p.conn.Query(ctx, sql, args...)
	found, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("read the privileges: %w", err)
	}
	return found, nil
}
