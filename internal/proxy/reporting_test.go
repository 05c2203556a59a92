package proxy_test

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// serveHandler puts the proxy in front of a handler. The returned function reads the proxy's log.
func serveHandler(t *testing.T, routes string, handler http.HandlerFunc) (*setup, func() string) {
	t.Helper()
	service := httptest.NewServer(handler)
	t.Cleanup(service.Close)
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = log.Close() })
	s := newService(t)
	s.serve(service.URL, routes, slog.New(slog.NewTextHandler(log, nil)))
	return s, func() string {
		text, err := os.ReadFile(log.Name())
		require.NoError(t, err)
		return string(text)
	}
}

func (s *setup) postAsAnn(path, key, body string) answer {
	s.t.Helper()
	header := http.Header{"Idempotency-Key": {key}, "Authorization": {"ann"}}
	got, err := s.send(s.t.Context(), key, http.MethodPost, path, body, header)
	require.NoError(s.t, err)
	return got
}

func acceptPayment(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	w.WriteHeader(http.StatusCreated)
}

func TestUnguardedKeysAreReported(t *testing.T) {
	t.Parallel()
	s, readLog := serveHandler(t, `
defaults: {guard: optional, scope: "header:X-User"}
routes: [{path: /open, guard: "off"}]`, acceptPayment)
	s.postAsAnn("/orders/7/pay", "k", "")
	s.postAsAnn("/open", "k", "")
	_, err := s.send(t.Context(), "no key", http.MethodPost, "/open", "", nil)
	require.NoError(t, err)
	require.Equal(t, 2, strings.Count(readLog(), "passed unguarded"))
	metrics := httptest.NewRecorder()
	s.handler.Probes().ServeHTTP(metrics, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil))
	require.Contains(t, metrics.Body.String(), `payonce_unguarded_keys_total{reason="guard_off",route="/open"} 1`)
	require.Contains(t, metrics.Body.String(), `payonce_unguarded_keys_total{reason="no_scope",route="default"} 1`)
}

func TestConnectionIsNotReusedAfter500(t *testing.T) {
	t.Parallel()
	var closing, downstreamKeys sync.Map
	s, readLog := serveHandler(t, "", func(w http.ResponseWriter, r *http.Request) {
		if _, used := closing.LoadOrStore(r.RemoteAddr, true); used {
			panic(http.ErrAbortHandler)
		}
		_, _ = io.Copy(io.Discard, r.Body)
		downstreamKeys.Store(r.Header.Get("Idempotency-Key"), r.Header.Get("Idempotency-Downstream-Key"))
		w.WriteHeader(http.StatusInternalServerError)
	})
	for i := range 20 {
		got := s.postAsAnn("/pay", fmt.Sprint(i), strings.Repeat("x", i*i*100))
		require.Equal(t, "outcome_unknown", got.code())
		downstreamKey, wasServed := downstreamKeys.Load(fmt.Sprint(i))
		require.True(t, wasServed, "the request went to a connection that was closing")
		require.Contains(t, readLog(), fmt.Sprint("downstream_key=", downstreamKey))
	}
}

// An uncaught exception may follow a charge, so its key must outlast the TTL of a stored response.
func TestA500LeavesItsKeyInDoubtBeyondTheTTL(t *testing.T) {
	t.Parallel()
	var runs atomic.Int64
	s, _ := serveHandler(t, "", func(w http.ResponseWriter, _ *http.Request) {
		runs.Add(1)
		w.WriteHeader(http.StatusInternalServerError)
	})
	require.Equal(t, http.StatusBadGateway, s.postAsAnn("/pay", "k", "").status)
	_, err := s.owner.Exec(t.Context(), `UPDATE guard.idempotency_keys
		SET created_at = created_at - $1::interval, locked_at = locked_at - $1::interval,
		    lease_until = lease_until - $1::interval, expires_at = expires_at - $1::interval`, "30 hours")
	require.NoError(t, err)
	retry := s.postAsAnn("/pay", "k", "")
	require.Equal(t, http.StatusConflict, retry.status)
	require.Equal(t, "outcome_unknown", retry.code())
	require.EqualValues(t, 1, runs.Load())
}

func TestSmallBodiesPassWhenMemoryIsUsedUp(t *testing.T) {
	t.Parallel()
	s, _ := serveHandler(t, "defaults: {fingerprint: json}", acceptPayment)
	s.handler.SetQueueLimits(time.Millisecond, 0)
	large := strings.Repeat("x", 1<<20)
	require.Equal(t, http.StatusCreated, s.postAsAnn("/pay", "large", large).status)
	require.Equal(t, "key_reused", s.postAsAnn("/pay", "large", large[1:]).code())
	const head = "POST /pay HTTP/1.1\r\nHost: shop\r\nAuthorization: ann\r\nIdempotency-Key: cut\r\nContent-Length: 99999"
	_, err := s.rawRequest(t.Context(), head+"\r\n\r\n"+large[:50_000], http.MethodPost, true)
	require.NoError(t, err)
	require.Eventually(t, s.handler.ExhaustMemory, patience, time.Millisecond, "all memory is returned")

	refused := s.postAsAnn("/pay", "next", large)
	require.Equal(t, "server_busy", refused.code())
	require.NotEmpty(t, refused.header.Get("Retry-After"))
	require.Equal(t, http.StatusCreated, s.postAsAnn("/pay", "next", `{"amount":1}`).status)
}
