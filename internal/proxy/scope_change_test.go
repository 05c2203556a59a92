package proxy_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/proxy"
)

// readPrintedRoutes returns the routes files of a section of the guide.
func readPrintedRoutes(t *testing.T, title string) (files []string) {
	page, err := os.ReadFile("../../docs/proxy.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "\n## "+title+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, block := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(section, -1) {
		_, err := proxy.ParseConfig([]byte(block[1]))
		require.NoError(t, err)
		files = append(files, block[1])
	}
	return files
}

// newCountingService numbers its responses. After the work, it breaks the connection for the key "lost", and
// responds with 409 for the key "conflict".
func newCountingService(t *testing.T) (string, *atomic.Int32) {
	runs := new(atomic.Int32)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		run := runs.Add(1)
		switch r.Header.Get("Idempotency-Key") {
		case "lost":
			panic(http.ErrAbortHandler)
		case "conflict":
			w.WriteHeader(http.StatusConflict)
		}
		_, _ = fmt.Fprint(w, "run ", run)
	}))
	t.Cleanup(service.Close)
	return service.URL, runs
}

// startAnother starts another proxy on the same database.
func (s *setup) startAnother(upstreamURL, routes string) *setup {
	another := *s
	another.serve(upstreamURL, routes, slog.New(slog.DiscardHandler))
	return &another
}

func (s *setup) payAs(user, token, key string) string {
	got, err := s.send(s.t.Context(), key, http.MethodPost, "/pay", "{}", http.Header{
		"Idempotency-Key": {key}, "X-User-Id": {user}, "Authorization": {"Bearer " + token},
	})
	require.NoError(s.t, err)
	if got.status != http.StatusOK {
		return fmt.Sprint(got.status, " ", got.code())
	}
	return strings.TrimSpace(got.body + " " + got.header.Get("Idempotency-Replayed"))
}

func TestRefreshedTokenAndSecondServiceWithOnlyRequiredSettings(t *testing.T) {
	t.Parallel()
	const routes = "{service: %s, defaults: {scope: 'header:X-User-Id'}}"
	s := newService(t)
	service, _ := newCountingService(t)
	shop, billing := s.startAnother(service, fmt.Sprintf(routes, "a")), s.startAnother(service, fmt.Sprintf(routes, "b"))
	require.Equal(t, "run 1", shop.payAs("ann", "old", "k"))
	require.Equal(t, "run 1 true", shop.payAs("ann", "new", "k"))
	require.Equal(t, "run 2", shop.payAs("bob", "his", "k"))
	require.Equal(t, "run 3", billing.payAs("ann", "new", "k"))
}

func TestScopeIsChangedAsPrinted(t *testing.T) {
	t.Parallel()
	files := readPrintedRoutes(t, "Changing the scope")
	require.Len(t, files, 2)
	s := newService(t)
	service, runs := newCountingService(t)

	// The file in the message at startup finds the keys of a proxy that has run without one.
	step := regexp.MustCompile(`\{service.*\}`).FindString(proxy.ErrScopeUnset.Error())
	before := s.startAnother(service, step)
	require.Equal(t, "run 1", before.payAs("ann", "old", "early"))
	require.Equal(t, "502 outcome_unknown", before.payAs("ann", "old", "lost"))
	var scope string
	const query = "SELECT scope FROM guard.idempotency_keys WHERE key = 'early'"
	require.NoError(t, s.owner.QueryRow(t.Context(), query).Scan(&scope))
	require.Equal(t, "proxy/upstream/header/e6782a09c1c46afb48e1d943713b58db9d60523551abb79b68ecdaeca53ac075", scope)

	inner := s.startAnother(service, files[0])
	outer := s.startAnother(inner.url, files[1])
	require.Equal(t, "run 1 true", outer.payAs("ann", "old", "early"))
	require.Equal(t, "run 1 true", outer.payAs("ann", "new", "early"))
	require.Equal(t, "run 3", outer.payAs("ann", "old", "meanwhile"))
	require.Equal(t, "run 3 true", outer.payAs("ann", "new", "meanwhile"))
	require.Equal(t, "run 3 true", before.payAs("ann", "old", "meanwhile"), "a replica that is not replaced yet")

	// A key in doubt stays so, and its retry gets the response once an operator has resolved it.
	require.Equal(t, "409 outcome_unknown", outer.payAs("ann", "old", "lost"))
	_, holder, err := guard.TakeByHand(t.Context(), s.owner, guard.Operation{
		Scope: scope, Key: "lost", Action: "resolve", Actor: "ann", Reason: "the service has it",
	})
	require.NoError(t, err)
	_, err = guard.Complete(t.Context(), s.owner, holder, guard.Response{Status: http.StatusOK, Body: []byte("paid")})
	require.NoError(t, err)
	require.Equal(t, "paid true", outer.payAs("ann", "old", "lost"))

	// The service's own 409 is stored under the new scope, like any other response.
	for _, token := range []string{"old", "new"} {
		require.Equal(t, "409 ", outer.payAs("ann", token, "conflict"))
		require.EqualValues(t, 4, runs.Load())
	}

	after := s.startAnother(service, regexp.MustCompile(`(?m)^ *ends:.*$`).ReplaceAllString(files[1], ""))
	for key, want := range map[string]string{"early": "run 1 true", "meanwhile": "run 3 true", "lost": "paid true"} {
		require.Equal(t, want, after.payAs("ann", "newest", key))
	}
	require.EqualValues(t, 4, runs.Load())
}
