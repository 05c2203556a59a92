package integration

import (
	"context"
	"database/sql"
	"net/http"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/payonce/payonce/clients/go/guard"
)

const otherSchemaLog = "add the tenant to the route's scope"

type tenantKey struct{}

func findTenant(r *http.Request) string { return r.Context().Value(tenantKey{}).(string) }

// addTenant creates a schema with its own orders table. The schema's name contains a capital letter and a space, to
// test quoting.
func (f *fixture) addTenant() string {
	name := "A " + newName()
	schema := pgx.Identifier{name}.Sanitize()
	must(f.admin.ExecContext(f.t.Context(), "CREATE SCHEMA "+schema+"; CREATE TABLE "+schema+".orders (order_id text);"+
		"GRANT USAGE ON SCHEMA "+schema+" TO PUBLIC; GRANT INSERT ON "+schema+".orders TO PUBLIC"))
	return name
}

// serveTenant returns a guarded route for one tenant. In every tenant, the caller is named admin. If namesTenant is
// true, the scope also includes the tenant, as the README advises.
func (f *fixture) serveTenant(tenant string, namesTenant bool, options ...guard.Option) http.Handler {
	guarded := f.guard.Middleware(func(r *http.Request) string {
		if namesTenant {
			return guard.Scope(findTenant(r), "admin")
		}
		return "admin"
	}, options...)(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.insert(r.Context())
		w.WriteHeader(http.StatusCreated)
	}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		guarded.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), tenantKey{}, tenant)))
	})
}

func (f *fixture) checkTenants(join func(tenant string) []guard.Option) {
	first, second, log := f.addTenant(), f.addTenant(), f.captureLog()
	expect := func(tenant string, namesTenant bool, orders int, summaries ...string) {
		f.t.Helper()
		f.expect(f.serveTenant(tenant, namesTenant, join(tenant)...), 0, summaries...)
		var got int
		f.check(f.admin.QueryRowContext(f.t.Context(), "SELECT count(*) FROM "+pgx.Identifier{tenant, "orders"}.Sanitize()+" WHERE order_id = $1", f.key).Scan(&got))
		if got != orders {
			f.t.Errorf("the tenant has %d orders, want %d", got, orders)
		}
	}
	expect(first, false, 1, "201", "201 replay")
	expect(second, false, 0, reused)
	f.expectLog(log, 1, otherSchemaLog)
	f.key = newName()
	expect(first, true, 1, "201", "201 replay")
	expect(second, true, 1, "201", "201 replay")
}

func TestTenantSchema(t *testing.T) {
	forEachJoin(t, func(f *fixture, join guard.Option) {
		schema := guard.TenantSchema(findTenant)
		for _, options := range [][]guard.Option{{join, schema}, {join, schema, guard.DurableClaim()}} {
			f.key = newName()
			f.checkTenants(func(string) []guard.Option { return options })
			log := f.captureLog()
			f.key = newName()
			f.expect(f.serveTenant("", false, options...), 0, "400 scope_missing")
			f.expect(f.serveTenant("absent", false, options...), 0, "500 internal_error", "500 internal_error")
			f.expectLog(log, 2, `schema \"absent\" does not exist`)
			f.expectLog(log, 1, "its scope has one part")
			// The tenant's search_path must not stay on the connection.
			f.expect(f.order(http.StatusCreated, join), 1, "201")
		}
	})
}

func TestPoolForEachTenant(t *testing.T) {
	f := newFixture(t)
	f.checkTenants(func(tenant string) []guard.Option {
		config := must(pgx.ParseConfig(appURL))
		config.RuntimeParams["search_path"] = pgx.Identifier{tenant}.Sanitize()
		db := sql.OpenDB(stdlib.GetConnector(*config))
		f.t.Cleanup(func() { _ = db.Close() })
		return []guard.Option{guard.JoinDB(db)}
	})
}

func TestPoolThatSelectsTheTenant(t *testing.T) {
	f := newFixture(t)
	config := must(pgxpool.ParseConfig(appURL))
	config.MaxConns = 1
	config.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		_, err := conn.Exec(ctx, "SET search_path = "+pgx.Identifier{ctx.Value(tenantKey{}).(string)}.Sanitize())
		return err == nil, err
	}
	pool := must(pgxpool.NewWithConfig(f.t.Context(), config))
	defer pool.Close()
	f.checkTenants(func(string) []guard.Option { return []guard.Option{guard.JoinPool(pool)} })
}

// Before a replay, the guard must know that the standby has the stored response. Normally the guard relies on a warning
// that PostgreSQL sends if the standby did not confirm a commit. This test's driver hides warnings, so the guard
// repeats the key's lookup on its own pool, where it can see them. That second lookup must use the tenant's schema too.
func TestTenantsWithAStandby(t *testing.T) {
	f := newFixture(t)
	f.nameAbsentStandby()
	db := sql.OpenDB(wrappedConnector{stdlib.GetConnector(*must(pgx.ParseConfig(appURL)))})
	defer func() { _ = db.Close() }()
	f.checkTenants(func(string) []guard.Option { return []guard.Option{guard.JoinDB(db), guard.TenantSchema(findTenant)} })
}
