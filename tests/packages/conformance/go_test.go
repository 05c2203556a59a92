//go:build slow && unix

package conformance_test

import (
	"math/rand/v2"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

func listGoTargets() []*target {
	own := []scenario{{"Go", true, checkGo}, {"header bytes", true, checkGoHeaderBytes}}
	return []*target{
		{name: "go", runtime: "go", short: true, environments: true, trips: promisedTrips, own: own},
		{name: "go-pgbouncer", runtime: "go", pooled: true, trips: promisedTrips, env: []string{"PGBOUNCER=1"}, own: own},
		{name: "go-nethttp-pgx", runtime: "go/nethttp", tutorial: true, environments: true},
		{name: "go-gin-gorm", runtime: "go/gin", tutorial: true, short: true, environments: true},
		{name: "go-echo4-sql", runtime: "go/echo4", tutorial: true, environments: true, trips: promisedTrips},
		// This target skips the scenario "added cost", which limits the guard's round trips. Unlike pgx, lib/pq cannot
		// send several statements with arguments in one round trip.
		{name: "go-echo4-pq", runtime: "go/echo4", tutorial: true, env: []string{"DRIVER=postgres"}, without: []string{"added cost"}},
		{name: "go-echo5-pgx", runtime: "go/echo5", tutorial: true},
	}
}

func TestGoLateCommits(t *testing.T) {
	t.Parallel()
	var targets []*target
	for _, name := range []string{"nethttp", "gin", "gin-record", "echo4", "echo5"} {
		targets = append(targets, &target{name: name, runtime: "go/late", env: []string{"FRAMEWORK=" + name}})
	}
	runLateCommits(t, targets...)
}

func checkGo(t *testing.T, s *target) {
	s.expect(t, newRequest("/twice"), "500", "500")
	form, upload := newRequest("/parsed").with("Content-Type", "application/x-www-form-urlencoded"), newRequest("/parsed")
	s.expect(t, form.withBody("a=1"), "204", "204 replay")
	s.expect(t, form.withBody("a=2"), "422 key_reused")
	s.expect(t, upload.withFile("b", "1"), "204", "204 replay")
	s.expect(t, upload.withFile("b", "2"), "422 key_reused")
	s.expect(t, newRequest("/parsed"), "500 internal_error")
	s.expect(t, newRequest("/deadline"), "504", "409 outcome_unknown")
}

// A replay must return a header's exact bytes even if they are not UTF-8, such as a file name in GBK.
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

	// A stored response may have its header values as plain UTF-8.
	for _, tag := range []string{"café", "订单", "\uFDD0订单"} {
		r := newRequest("/echo")
		s.exec(t, `SELECT guard.complete($1, $2, fence, 202, jsonb_build_object('ETag', $4::text), '')
			FROM guard.claim($1, $2, 'POST /echo', sha256($3))`, alice, r.id, []byte(r.body), tag)
		require.Equal(t, tag, s.expect(t, r, "202 replay").header.Get("ETag"))
	}
}

// Two of the Go package's own tests change the server's settings, so they get a server of their own.
func TestGoPackage(t *testing.T) {
	t.Parallel()
	server := "PAYONCE_TEST_DATABASE_URL=" + startServer(t).Empty(t).URL
	_, err := clientapps.Run(t.Context(), findRoot(t)+"/clients/go",
		"env", server, "go", "test", "-count=1", "-vet=off", "./...")
	require.NoError(t, err)
}
