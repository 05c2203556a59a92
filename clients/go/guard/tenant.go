package guard

import (
	"context"
	"log/slog"
	"net/http"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
)

var schemaName = regexp.MustCompile(`"([^"]|"")*"|[^",\s][^,\s]*`)

// prependSchema puts a schema first in search_path. The cast to regnamespace makes it fail if the schema does not
// exist, which search_path alone would silently ignore.
const prependSchema = `SELECT pg_catalog.set_config('search_path',
	pg_catalog.quote_ident($1::text)::regnamespace::text || ', ' || pg_catalog.current_setting('search_path'), true)`

// TenantSchema is for applications with one schema per tenant. It works only on a route with a transaction. find
// returns the name of the request's schema. If it returns "", the request is rejected.
//
// The guard adds that schema to the front of the transaction's search_path, and stores the schema's name with the key.
// It never replays a response to a request in a different schema, even if the scope and the key are the same.
func TenantSchema(find func(*http.Request) string) Option {
	return func(r *Route) { r.findSchema = find }
}

// findTenant looks up the request's tenant schema. It returns false if the route needs a schema and the request has
// none.
func (a *Attempt) findTenant(ctx context.Context) bool {
	s := a.route
	if s.findSchema == nil {
		return true
	}
	if a.tenant = s.findSchema(a.incoming); a.tenant == "" {
		slog.ErrorContext(ctx, "payonce: the tenant's schema is empty; does the guard run after the tenant is known?")
		return false
	}
	if a.claim.Key != "" && !hasSeveralParts(a.claim.Scope) {
		s.warned.Do(func() {
			slog.WarnContext(ctx, "payonce: this route has tenants, but its scope has one part; unless user IDs are unique across tenants, use guard.Scope(tenant, user)")
		})
	}
	return true
}

// selectTenant returns the statements that set the tenant's search_path for one transaction.
func (t *transaction) selectTenant(tenant string) []statement {
	if tenant == "" {
		return nil
	}
	return []statement{{text: prependSchema, args: []any{tenant}, into: []any{&t.searchPath}}}
}

// listSearchPath returns a SET command for the tenant's search_path, which an earlier selectTenant saved in
// t.searchPath. Unlike the SELECT in selectTenant, SET does not make the transaction take its snapshot.
func (t *transaction) listSearchPath() []string {
	var names []string
	for _, name := range schemaName.FindAllString(t.searchPath, -1) {
		if !strings.HasPrefix(name, `"`) {
			names = append(names, pgx.Identifier{strings.ToLower(name)}.Sanitize())
		} else if name != `""` {
			names = append(names, name)
		}
	}
	if names == nil {
		return nil
	}
	return []string{"SET LOCAL search_path = " + strings.Join(names, ", ")}
}
