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

// TenantSchema is for applications with one schema per tenant. The function passed to it returns the request's schema.
// Before the key is claimed, the guard puts that schema first in the search_path of the route's transaction. One
// tenant's response is then never replayed to another tenant, even if both have the same scope. A request whose schema
// is "" is rejected. The route needs a transaction.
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
	if a.claim.Key != "" && !hasSeveralParts(a.claim.scope) {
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

// listSearchPath returns a SET command that applies the tenant's search_path, as selectTenant read it earlier. Use it
// when the transaction must not take its snapshot yet. selectTenant runs a SELECT, which takes the snapshot, but SET
// does not.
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
