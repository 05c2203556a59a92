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
	var closing sync.Map
	s, readLog := serveHandler(t, "", func(w http.ResponseWriter, r *http.Request) {
		if _, used := closing.LoadOrStore(r.RemoteAddr, true); used {
			panic(http.ErrAbortHandler)
		}
		_, _ = io.Copy(io.Discard, r.Body)
		http.Error(w, r.Header.Get("Idempotency-Downstream-Key"), http.StatusInternalServerError)
	})
	for i := range 20 {
		got := s.postAsAnn("/pay", fmt.Sprint(i), strings.Repeat("x", i*i*100))
		require.Equal(t, http.StatusInternalServerError, got.status, got.body)
		require.Contains(t, readLog(), "downstream_key="+got.body)
	}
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
