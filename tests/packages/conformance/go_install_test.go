//go:build slow && nightly && unix

package conformance_test

import (
	"fmt"
	"net/http/httptest"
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
	p.env = append(p.env, "CLONE="+findRoot(t))
	p.run("go mod init shop")
	p.followReadme("go", "main.go", "go mod tidy; go build; exec ./shop")
	require.Equal(t, "2", p.run(`psql -XAtc 'SELECT count(*) FROM charges' "$DATABASE_URL"`), "one charge for each user")
	checkGoExamples(t, p)
	checkGoRouteRecipes(t, p)
	require.NotRegexp(t, "gin-gonic|labstack|gorm", p.run("go list -deps"), "a net/http program compiles no framework")
	require.Equal(t, strings.TrimSpace(readFile(t, "../../../LICENSE")),
		p.run(`cat "$(go list -m -f '{{.Dir}}' github.com/payonce/payonce/clients/go)/LICENSE"`))
	p.checkScript("go run github.com/payonce/payonce/clients/go/cmd/payonce-guard")
	p.checkRecipe(`cd "$ROOT"; ` + p.readBlock("docs/sql.md", "-f clients/guard.sql"))
	_, install, _ := strings.Cut(p.readBlock("clients/go/README.md", " install\n"), "\n")
	p.run("mkdir fetched; cd fetched; go mod init fetched; cp ../main.go .\n" +
		p.readSpan("clients/go/README.md", "go get") + "\n" + install + "go build")

	// Build and run the app in clients/go/docs/frameworks.md, with the same dependency versions as the tutorial apps.
	source := p.readBlock("clients/go/docs/frameworks.md", "gin.Default()")
	p.write("gin/main.go", source)
	p.run(`cd gin; cp "$ROOT"/tests/packages/conformance/frameworks/go/go.* .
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

// goProvider is the provider client that the README's examples call. Its charges time out after the provider has
// received them.
const goProvider = `package main

import ("context"; "net/http"; "net/http/httptrace"; "os")

type client struct{}

var provider client

func (client) Charge(ctx context.Context, key string) (string, error) {
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotFirstResponseByte: giveUp})
	request, _ := http.NewRequestWithContext(ctx, "POST", os.Getenv("PROVIDER")+"/"+key, nil)
	http.DefaultClient.Do(request)
	return "", context.DeadlineExceeded
}`

// checkGoExamples runs the README's examples with a provider whose charges time out.
func checkGoExamples(t *testing.T, p *project) {
	const page, place, serve = "clients/go/README.md", "// Call your payment provider here.", "log.Fatal(http.Listen"
	var blocks []string
	for _, text := range []string{place, `"POST /orders", g.`} {
		blocks = append(blocks, p.readBlock(page, text))
		require.Equal(t, blocks[len(blocks)-1], p.readBlock("clients/go/README.zh-CN.md", text))
	}
	p.write("examples/provider.go", goProvider)
	p.write("examples/main.go", strings.NewReplacer(
		place, `if _, err := provider.Charge(r.Context(), "first"); err != nil { w.WriteHeader(500); return }`,
		serve, blocks[1]+serve).Replace(blocks[0]))
	p.run(p.readBlock(page, "CREATE TABLE orders") + "cd examples; go build")
	psp := &provider{calls: map[string][]string{}}
	server := httptest.NewServer(psp)
	defer server.Close()
	app, err := clientapps.Start(t.Context(), p.shell("exec examples/examples"), createLog(t), "PROVIDER="+server.URL)
	require.NoError(t, err)
	defer app.Kill()
	for path, summaries := range map[string][]string{
		"/charges": {"500", "409 outcome_unknown", "409 outcome_unknown"}, "/orders": {"201", "201 replay"},
	} {
		(&target{App: app}).expect(t, newRequest(path).with("X-Tenant", "acme").with("X-User", "alice"), summaries...)
	}
	psp.mu.Lock()
	defer psp.mu.Unlock()
	require.Len(t, psp.calls, 1)
	for key, charges := range psp.calls {
		require.Len(t, charges, 1, key)
	}
	require.Equal(t, "1", p.run(`psql -XAtqc 'SELECT count(*) FROM orders' -c 'DROP TABLE orders' "$DATABASE_URL"`))
}

// goRecipesApp is an app that uses the documented recipes. On /race, the first attempt for each key responds 409, as
// if it had lost a race with another request.
const goRecipesApp = `package main

import ("context"; "crypto/sha256"; "encoding/json"; "errors"; "fmt"; "net/http"; "os"; "strings"; "sync"; "time")
import "github.com/payonce/payonce/clients/go/guard"

type Withdrawal struct{ ID, Account string; Amount int }

var transfers int

func transfer(context.Context, Withdrawal, string) (string, error) { transfers++; return "tr_1", nil }

func main() {
	g := guard.Must(guard.New(context.Background(), os.Getenv("DATABASE_URL")))
	g.SetClaimTimeout(time.Minute)
	http.HandleFunc("POST /job", func(w http.ResponseWriter, r *http.Request) {
		if acknowledge, _ := payOut(r.Context(), g, Withdrawal{"1", "alice", 5}); !acknowledge || transfers != 1 {
			w.WriteHeader(500)
		}
	})
	var seen sync.Map
	create := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, again := seen.LoadOrStore(r.Header.Get("Idempotency-Key"), true); !again && r.URL.Path == "/race" {
			w.WriteHeader(409)
		}
	})
	http.Handle("POST /", newMiddleware(os.Getenv("DATABASE_URL"), basketOwner, withoutPassword, retryLostRaces)(create))
	http.Handle("POST /sqlite", newMiddleware("file:shop.db", basketOwner)(create))
	http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), guard.StoreResponses(http.DefaultServeMux))
}
`

func checkGoRouteRecipes(t *testing.T, p *project) {
	source := goRecipesApp + p.readBlock("clients/go/docs/jobs.md", "func payOut")
	for _, text := range []string{"func basketOwner", "var withoutPassword", "var retryLostRaces", "func newMiddleware"} {
		source += p.readBlock("clients/go/docs/nethttp.md", text)
	}
	p.write("recipes/main.go", source)
	p.run("cd recipes; go build")
	app, err := clientapps.Start(t.Context(), p.shell("exec recipes/recipes"), createLog(t))
	require.NoError(t, err)
	defer app.Kill()
	s, signup := &target{App: app}, newRequest("/users").withBody(`{"email":"a","password":"1"}`)
	s.expect(t, signup, "400 scope_missing")
	s.expect(t, signup.with("Cookie", "basket=2"), "200")
	signup = signup.with("Cookie", "basket=1")
	s.expect(t, signup, "200")
	s.expect(t, signup.with("Cookie", "basket=1; session=alice").withBody(`{"email":"a","password":"2"}`), "200 replay")
	s.expect(t, signup.withBody(`{"email":"b","password":"1"}`), "422 key_reused")
	s.expect(t, newRequest("/race").with("Cookie", "basket=1"), "409", "200", "200 replay")
	s.expect(t, newRequest("/job"), "200", "200")
	s.expect(t, newRequest("/sqlite"), "200", "200")
}

// TestGoRecipes runs the documented recipes with the real tools, as a database owner who cannot create roles.
func TestGoRecipes(t *testing.T) {
	t.Parallel()
	// Use a separate server, because the test must show that installing works without the role payonce_app.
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
	_, err = clientapps.Run(t.Context(), findRoot(t)+"/tests/packages/conformance/apps/go-recipes",
		"env", "ADMIN_URL="+db.URL, "go", "test", "-count=1", "-vet=off", "-ldflags=-s -w")
	require.NoError(t, err)
}

// This runs the Go package's integration tests with lib/pq. A build overlay adds the import of that driver, and the
// tests use it whenever it is registered.
func TestGoWithAnotherDriver(t *testing.T) {
	t.Parallel()
	p := &project{t: t, dir: t.TempDir()}
	p.write("pq.go", `package integration; import _ "github.com/lib/pq"`)
	p.write("overlay.json", fmt.Sprintf(`{"Replace": {%q: %q}}`, findRoot(t)+"/clients/go/internal/integration/pq_test.go", p.dir+"/pq.go"))
	output := runGoTests(t, "frameworks/go", "-overlay", p.dir+"/overlay.json", "-v", goIntegrationTests)
	require.Contains(t, output, "PASS: TestEightBuyersPayOnce/pq")
}

func TestGoWithTracers(t *testing.T) {
	t.Parallel()
	runGoTests(t, "apps/go-tracers", ".")
}

func TestGoWithNewConstructors(t *testing.T) {
	t.Parallel()
	runGoTests(t, "apps/go-pgx", ".")
}

const goIntegrationTests = "github.com/payonce/payonce/clients/go/internal/integration"

// runGoTests runs `go test` in another Go module, against a new PostgreSQL server.
func runGoTests(t *testing.T, module string, arguments ...string) string {
	db := startServer(t).Empty(t)
	new(target).install(t, db)
	output, err := clientapps.Run(t.Context(), findRoot(t)+"/tests/packages/conformance/"+module, append([]string{
		"env", "DATABASE_URL=" + db.AppURL, "ADMIN_URL=" + db.URL, "PAYONCE_TEST_DATABASE_URL=" + db.URL,
		"go", "test", "-count=1", "-vet=off", "-ldflags=-s -w",
	}, arguments...)...)
	require.NoError(t, err)
	return output
}
