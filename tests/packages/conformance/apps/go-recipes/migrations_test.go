package recipes

import (
	"database/sql"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/golang-migrate/migrate/v4"
	"github.com/golang-migrate/migrate/v4/database/postgres"
	_ "github.com/golang-migrate/migrate/v4/source/file"
	"github.com/pressly/goose/v3"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/clients/go/guard"
)

func (p *project) digestFunctions() (digest string) {
	require.NoError(p.t, p.db.QueryRowContext(p.t.Context(), `SELECT md5(string_agg(prosrc || obj_description(oid, 'pg_proc'), '' ORDER BY oid::regprocedure::text))
		FROM pg_proc WHERE pronamespace = 'guard'::regnamespace`).Scan(&digest))
	return digest
}

// migrator applies all migrations of a project, or reverses the last one.
type migrator func(p *project, up bool) error

func runGoose(p *project, up bool) (err error) {
	tool := must(goose.NewProvider(goose.DialectPostgres, p.db, os.DirFS(p.dir+"/migrations")))
	if up {
		_, err = tool.Up(p.t.Context())
	} else {
		_, err = tool.Down(p.t.Context())
	}
	return err
}

func runMigrate(splits bool) migrator {
	return func(p *project, up bool) error {
		driver := must(postgres.WithInstance(must(sql.Open("postgres", p.url)), &postgres.Config{
			MultiStatementEnabled: splits, MultiStatementMaxSize: postgres.DefaultMultiStatementMaxSize,
		}))
		tool := must(migrate.NewWithDatabaseInstance("file://"+p.dir+"/migrations", "postgres", driver))
		defer func() { _, _ = tool.Close() }()
		if up {
			return tool.Up()
		}
		return tool.Steps(-1)
	}
}

// createForGoose and createForMigrate add a migration with a sequential number, as the tools' create commands do.
func createForGoose(p *project, name, up string) {
	writeFile(p.t, p.dir+"/migrations", name+".sql", "-- +goose Up\n"+up+"\n-- +goose Down\n")
}

func createForMigrate(p *project, name, up string) {
	writeFile(p.t, p.dir+"/migrations", name+".up.sql", up)
	writeFile(p.t, p.dir+"/migrations", name+".down.sql", "")
}

func TestMigrations(t *testing.T) {
	installed := newProject(t)
	installed.run(command + " install")
	var hasRole bool
	require.NoError(t, installed.db.QueryRowContext(t.Context(), "SELECT to_regrole('payonce_app') IS NOT NULL").Scan(&hasRole))
	require.False(t, hasRole)
	for name, c := range map[string]struct {
		recipe string
		create func(p *project, name, up string)
		run    migrator
	}{
		"goose":                               {readBlock("setup.md", "+goose"), createForGoose, runGoose},
		"golang-migrate":                      {readBlock("setup.md", ".up.sql"), createForMigrate, runMigrate(false)},
		"golang-migrate with many statements": {readBlock("setup.md", ".up.sql"), createForMigrate, runMigrate(true)},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t)
			g := must(guard.New(t.Context(), p.url))
			defer g.Close()
			handler := g.Middleware(func(*http.Request) string { return "alice" }, guard.JoinDB(p.db), guard.AllowEmpty())(
				http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
			expect := func(replayed string) {
				require.NoError(t, g.Check(t.Context()))
				require.Equal(t, installed.digestFunctions(), p.digestFunctions())
				response := post(t, handler, "1", "")
				require.Equal(t, http.StatusOK, response.Code)
				require.Equal(t, replayed, response.Header().Get("Idempotency-Replayed"))
			}
			c.create(p, "0001_init", "CREATE TABLE orders ();")
			c.create(p, "0002_guard", "")
			p.run(c.recipe)
			require.NoError(t, c.run(p, true))
			expect("")

			c.create(p, "0003_next", "CREATE TABLE invoices ();")
			require.NoError(t, c.run(p, true))
			must(p.db.ExecContext(t.Context(), "SELECT FROM orders, invoices"))

			// Simulate an upgrade: the user adds the same migration again, but without DROP SCHEMA in its down step.
			c.create(p, "0004_guard", "")
			p.run(strings.ReplaceAll(c.recipe, "DROP SCHEMA guard CASCADE;", ""))
			for _, up := range []bool{true, false} {
				require.NoError(t, c.run(p, up))
				expect("true")
			}
			require.NoError(t, c.run(p, false))
			require.NoError(t, c.run(p, false))
			require.ErrorContains(t, g.Check(t.Context()), "does not have the guard's SQL")
		})
	}
}
