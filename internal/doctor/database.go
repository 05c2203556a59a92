package doctor

import (
	"context"
	"fmt"
	"strings"
)

func checkEncoding(ctx context.Context, p *target) ([]Finding, error) {
	var server, client string
	err := p.conn.QueryRow(ctx, `
		SELECT pg_catalog.current_setting('server_encoding'), pg_catalog.current_setting('client_encoding')`).
		Scan(&server, &client)
	if err != nil {
		return nil, fmt.Errorf("read the encodings: %w", err)
	}
	if server == "UTF8" && client == "UTF8" {
		return nil, nil
	}
	return []Finding{EncodingNotUTF8.newFinding("server_encoding is %s, and client_encoding is %s", server, client)}, nil
}

// openToSQL lists the login roles that get payonce's functions from payonce_app, if every role may connect to this
// database. It omits superusers and the schema's owners, to whom CONNECT makes no difference.
const openToSQL = `
SELECT r.rolname::pg_catalog.text
  FROM pg_catalog.pg_roles AS r, pg_catalog.pg_roles AS app, pg_catalog.pg_namespace AS n
 WHERE app.rolname = 'payonce_app' AND n.nspname = 'guard' AND r.rolcanlogin
   AND pg_catalog.has_database_privilege('public', pg_catalog.current_database(), 'CONNECT')
   AND pg_catalog.has_schema_privilege(app.oid, n.oid, 'USAGE')
   AND pg_catalog.pg_has_role(r.oid, app.oid, 'MEMBER')
   AND NOT pg_catalog.pg_has_role(r.oid, n.nspowner, 'MEMBER')
 ORDER BY 1`

func checkConnect(ctx context.Context, p *target) ([]Finding, error) {
	roles, err := p.names(ctx, openToSQL)
	if err != nil || len(roles) == 0 {
		return nil, err
	}
	return []Finding{ConnectOpen.newFinding("PUBLIC may connect, and so may these members of payonce_app: %s",
		strings.Join(roles, ", "))}, nil
}
