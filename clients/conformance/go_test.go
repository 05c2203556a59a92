//go:build slow && unix

package conformance_test

import (
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

func listGoTargets() []*target {
	own := []scenario{{"Go", true, checkGo}, {"header bytes", true, checkGoHeaderBytes}}
	standby := []scenario{{"cancelled standby wait", true, checkJoinedStandby}}
	return []*target{
		{name: "go", runtime: "go", trips: promisedTrips, own: append([]scenario{
			{"adapters", true, checkGoAdapters}, {"released program", true, checkReleasedGo},
		}, own...)},
		{name: "go-pgbouncer", runtime: "go", pooled: true, trips: promisedTrips, env: []string{"PGBOUNCER=1"}, own: own},
		{name: "go-legacy", runtime: "go", legacy: true, own: own},
		{name: "go-nethttp-pgx", runtime: "go/nethttp", tutorial: true, own: standby},
		{name: "go-gin-gorm", runtime: "go/gin", tutorial: true},
		{name: "go-echo4-sql", runtime: "go/echo4", tutorial: true, trips: promisedTrips, own: standby},
		{name: "go-echo5-pgx", runtime: "go/echo5", tutorial: true},
	}
}

func checkGo(t *testing.T, s *target) {
	s.expect(t, newRequest("/twice"), "500", "500")
	form, upload := newRequest("/parsed").with("Content-Type", "application/x-www-form-urlencoded"), newRequest("/parsed")
	s.expect(t, form.withBody("a=1"), "204", "204 replay")
	s.expect(t, form.withBody("a=2"), "422 key_reused")
	s.expect(t, upload.withFile("b", "1"), "204", "204 replay")
	s.expect(t, upload.withFile("b", "2"), "422 key_reused")
	if !s.legacy {
		s.expect(t, newRequest("/parsed"), "500 internal_error")
	}
	s.expect(t, newRequest("/deadline"), "504", "409 outcome_unknown")
}

// A header may be in any encoding, such as a file name in GBK.
func checkGoHeaderBytes(t *testing.T, s *target) {
	tags := []string{"caf\xe9", "\xb6\xa9\xb5\xa5", "café", "订单", "\uFFFD", "\uFDD0", "\uFDD0é", "é\xff"}
	random := rand.New(rand.NewPCG(1, 2))
	for length := range 20 {
		tag := []byte{'"'}
		for range length {
			tag = append(tag, byte(0x80+random.IntN(0x80)))
		}
		tags = append(tags, string(tag))
	}
	for _, tag := range tags {
		r := newRequest("/echo?tag=" + url.QueryEscape(tag))
		for _, summary := range []string{"200", "200 replay"} {
			require.Equal(t, tag, s.expect(t, r, summary).header.Get("ETag"))
		}
	}

	// The released package stored UTF-8 as it was.
	for _, tag := range []string{"café", "订单", "\uFDD0订单"} {
		r := newRequest("/echo")
		s.exec(t, `SELECT guard.complete($1, $2, fence, 202, jsonb_build_object('ETag', $4::text), '')
			FROM guard.claim($1, $2, 'POST /echo', sha256($3))`, alice, r.id, []byte(r.body), tag)
		require.Equal(t, tag, s.expect(t, r, "202 replay").header.Get("ETag"))
	}
}

// The application's pool does not report a cancelled wait, so the guard confirms the commit on a
// connection of its own. Only that confirmation writes a logical message to the WAL.
func checkJoinedStandby(t *testing.T, s *target) {
	s.exec(t, "CREATE EXTENSION pg_walinspect SCHEMA public")
	var start string
	require.NoError(t, s.admin.QueryRow(t.Context(), "SELECT pg_current_wal_insert_lsn()::text").Scan(&start))
	p := s.newPurchase(t, "/purchases", "")
	got := cancelStandbyWait(t, s, p.id, "UPDATE", s.sendPaused(t.Context(), t, p.request))
	s.expectPurchased(t, p, got.expect(t, "201"))
	s.exec(t, "CHECKPOINT")
	require.Positive(t, s.count(t,
		"public.pg_get_wal_records_info($1::text::pg_lsn, pg_current_wal_flush_lsn()) WHERE resource_manager = 'LogicalMessage'", start))
}

// checkGoAdapters runs the module's own tests, which use the oldest frameworks that it allows.
func checkGoAdapters(t *testing.T, s *target) {
	_, err := clientapps.Run(t.Context(), findRoot(t)+"/clients/go",
		"env", "DATABASE_URL="+s.db.AppURL, "go", "test", "-count=1", "-vet=off", "-ldflags=-s -w", "./internal/integration")
	require.NoError(t, err)
}

// checkReleasedGo builds one program with the released package and with today's, and lets each replay the other's keys.
func checkReleasedGo(t *testing.T, s *target) {
	dir := t.TempDir()
	_, err := clientapps.Run(t.Context(), findRoot(t), "sh", "-euc", `
		git archive 4e63e1b clients/go examples/middleware/nethttp | tar -x -C "$0"
		mkdir -p "$0/clients/conformance/released"; cp -R clients/conformance/released/go "$0/clients/conformance/released"
		go build -C clients/conformance/released/go -buildvcs=false -ldflags='-s -w' -o "$0/today"
		go build -C "$0/clients/conformance/released/go" -buildvcs=false -ldflags='-s -w' -o "$0/released"`, dir)
	require.NoError(t, err)
	start := func(name string) *target {
		return (&target{command: []string{dir + "/" + name}, env: s.env, log: s.log}).start(t)
	}
	released, today := start("released"), start("today")
	for _, pair := range [][2]*target{{released, today}, {today, released}} {
		for path, retry := range map[string]string{"/options": "200 replay", "/legacy": "200 replay", "/implicit-200": "200 replay", "/once": "200"} {
			r := newRequest(path)
			first, again := pair[0].expect(t, r, "200"), pair[1].expect(t, r, retry)
			require.Equal(t, first.body, again.body)
			require.Equal(t, first.header.Get("X-Receipt"), again.header.Get("X-Receipt"))
			require.Equal(t, 1, s.countOrders(t, r.id), path)
		}
	}
}

func TestInstallGo(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.run("go mod init shop")
	p.followReadme("go", "main.go", "", "go build; exec ./shop")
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
