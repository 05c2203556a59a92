//go:build slow && nightly && unix

package conformance_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

func TestInstallGo(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.run("go mod init shop")
	p.followReadme("go", "main.go", "", "go build; exec ./shop")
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
		go get github.com/payonce/payonce/clients/go/guard; go build -ldflags='-s -w'`)
	app, err := clientapps.Start(t.Context(), p.shell("exec gin/shop"), createLog(t))
	require.NoError(t, err)
	defer app.Kill()
	s, r := &target{App: app}, newRequest("/orders").with("X-User", "alice")
	s.expect(t, r.withBody(`{"amount": 5}`), "201", "201 replay")
	s.expect(t, r.with("Idempotency-Key", "2").withBody(`{"amount": 5000}`), "402", "402 replay")
	require.Equal(t, "1", p.run(`psql -XAtc 'SELECT count(*) FROM orders' "$DATABASE_URL"`))
}
