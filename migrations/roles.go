package migrations

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// AppRole has the privileges on the functions that a server calls. Like every role, it spans the cluster, so another
// application can be a member for a database of its own. USAGE on the schemas decides who may use this database.
const AppRole = "payonce_app"

// readAccessSQL returns whether every role may connect, the schemas that the role $1 may use, and its members that can
// log in and are not owners.
const readAccessSQL = `
SELECT pg_catalog.has_database_privilege('public', pg_catalog.current_database(), 'CONNECT'),
       ARRAY(SELECT n.nspname::text FROM pg_catalog.pg_namespace AS n
              WHERE n.nspname IN ('guard', 'payments')
                AND pg_catalog.has_schema_privilege(pg_catalog.to_regrole($1), n.oid, 'USAGE')),
       ARRAY(SELECT r.rolname::text FROM pg_catalog.pg_roles AS r
              WHERE r.rolcanlogin AND pg_catalog.pg_has_role(r.oid, pg_catalog.to_regrole($1), 'MEMBER')
                AND NOT pg_catalog.pg_has_role(r.oid, current_user, 'MEMBER')
              ORDER BY 1)`

// planAccess runs before an install, which lets AppRole use both schemas. It returns the statements that correct this.
//
// If only chosen roles may connect, AppRole keeps that access. Otherwise the named roles get it instead. Without any,
// AppRole keeps only what it had, and the upgrade stops if several members would go on sharing the payments.
func (m Migrator) planAccess(ctx context.Context) (statements []string, err error) {
	var isOpen bool
	var usable, members []string
	if err := m.Conn.QueryRow(ctx, readAccessSQL, AppRole).Scan(&isOpen, &usable, &members); err != nil {
		return nil, fmt.Errorf("read who may use the database: %w", err)
	}
	for _, role := range m.Roles {
		if role != AppRole && !slices.Contains(members, role) {
			return nil, fmt.Errorf("--role %s: it must be a login role that is a member of %s, and not the owner", role, AppRole)
		}
		statements = append(statements, "GRANT USAGE ON SCHEMA guard, payments TO "+pgx.Identifier{role}.Sanitize())
	}
	if !isOpen || slices.Contains(m.Roles, AppRole) {
		return statements, nil
	}
	if len(m.Roles) == 0 && len(members) > 1 && slices.Contains(usable, "payments") {
		return nil, fmt.Errorf("these members of %s can all read and refund this database's orders: %s. "+
			"Name those that work here with `payonce migrate --role NAME`", AppRole, strings.Join(members, ", "))
	}
	for _, schema := range []string{"guard", "payments"} {
		if len(m.Roles) > 0 || !slices.Contains(usable, schema) {
			statements = append(statements, "REVOKE USAGE ON SCHEMA "+schema+" FROM "+AppRole)
		}
	}
	return statements, nil
}
