//go:build slow && nightly && unix

package conformance_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestInstallGo(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.run("go mod init shop")
	p.followReadme("go", "main.go", "go build; exec ./shop")
	require.Equal(t, "2", p.run(`psql -XAtc 'SELECT count(*) FROM charges' "$DATABASE_URL"`), "one charge for each user")
	require.NotRegexp(t, "gin-gonic|labstack|gorm", p.run("go list -deps"), "a net/http program compiles no framework")
	require.Equal(t, strings.TrimSpace(readFile(t, "../../LICENSE")),
		p.run(`cat "$(go list -m -f '{{.Dir}}' github.com/payonce/payonce/clients/go)/LICENSE"`))
	p.checkScript("go run github.com/payonce/payonce/clients/go/cmd/payonce-guard")
	p.checkRecipe(`cd "$ROOT"; ` + p.readBlock("docs/sql.md", "-f clients/guard.sql"))
	p.run(`mkdir earlier; cd earlier; go mod init earlier
		go get github.com/payonce/payonce/examples/middleware/nethttp; go build github.com/payonce/payonce/examples/middleware/nethttp`)

	// The README's Gin app, with the versions of the tutorial apps.
	source := p.readBlock("clients/go/README.md", "gin.Default()")
	p.write("gin/main.go", source)
	p.run(`cd gin; cp "$ROOT"/clients/conformance/frameworks/go/go.* .
		go mod edit -module shop -dropreplace github.com/payonce/payonce/clients/go -droprequire github.com/payonce/payonce/clients/go
		go get github.com/payonce/payonce/clients/go/guard; go build -ldflags='-s -w'
		go build github.com/payonce/payonce/clients/go/guardecho5`)
	app, err := clientapps.Start(t.Context(), p.shell("exec gin/shop"), createLog(t))
	require.NoError(t, err)
	defer app.Kill()
	s, r := &target{App: app}, newRequest("/orders").with("X-Tenant", "acme").with("X-User", "alice")
	s.expect(t, r.withBody(`{"amount": 5}`), "201", "201 replay")
	s.expect(t, r.with("Idempotency-Key", "2").withBody(`{"amount": 5000}`), "402", "402 replay")
	require.Equal(t, "1", p.run(`psql -XAtc 'SELECT count(*) FROM orders' "$DATABASE_URL"`))
}

// TestGoRecipes runs the README's recipes with the real tools, as an owner who cannot create roles.
func TestGoRecipes(t *testing.T) {
	t.Parallel()
	// Only a server without the role payonce_app shows that the install does not need it.
	db := pgtest.Server(t).Empty(t)
	admin := db.Conn(t)
	rows, _ := admin.Query(t.Context(), "SELECT datname FROM pg_database WHERE datname NOT IN ('postgres', 'template0', 'template1', current_database())")
	others, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	for _, name := range others {
		pgtest.RunScript(t, admin, "ALTER DATABASE "+name+" IS_TEMPLATE false")
		pgtest.RunScript(t, admin, "DROP DATABASE "+name)
	}
	pgtest.RunScript(t, admin, "DROP ROLE payonce_app")
	_, err = clientapps.Run(t.Context(), findRoot(t)+"/clients/conformance/apps/go-recipes",
		"env", "ADMIN_URL="+db.URL, "go", "test", "-count=1", "-vet=off", "-ldflags=-s -w")
	require.NoError(t, err)
}

// The module's own tests use its oldest dependencies. Here they run with those of the tutorial apps.
func TestGoWithNewestDependencies(t *testing.T) {
	t.Parallel()
	db := pgtest.Server(t).Empty(t)
	new(target).install(t, db)
	_, err := clientapps.Run(t.Context(), findRoot(t)+"/clients/conformance/frameworks/go", "env", "DATABASE_URL="+db.AppURL, "ADMIN_URL="+db.URL,
		"go", "test", "-count=1", "-vet=off", "-ldflags=-s -w", "-skip", "Standby", "github.com/payonce/payonce/clients/go/internal/integration")
	require.NoError(t, err)
}
