//go:build slow

package proxy_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/andybalholm/brotli"
	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/internal/testkit/servertest"
)

type costlyBody struct {
	coding, content string
	http2           bool
}

// listCostlyBodies returns the bodies that take the most memory: the largest windows, and the densest JSON.
func listCostlyBodies() map[string][]costlyBody {
	zeros := strings.Repeat("\x00", 17<<20)
	fillWindow := func(start string) string {
		var out bytes.Buffer
		writer := brotli.NewWriterOptions(&out, brotli.WriterOptions{Quality: 2, LGWin: 24})
		_, _ = io.WriteString(writer, start+zeros)
		_ = writer.Close()
		return out.String()
	}
	nested := "[" + strings.Repeat(strings.Repeat("[", 190)+strings.Repeat("]", 190)+",", 2750) + "0]"
	emptyMembers := strings.Repeat(packed("gzip", strings.Repeat(packed("gzip", ""), 100_000)), 1000)
	return map[string][]costlyBody{
		"identity": {{content: nested}},
		"HTTP/2":   {{content: nested, http2: true}},
		"gzip":     {{coding: "gzip", content: packed("gzip", nested)}},
		"deflate":  {{coding: "deflate", content: packed("deflate", nested)}},
		"zstd":     {{coding: "zstd", content: packed("zstd", zeros)}, {coding: "zstd", content: packed("zstd", nested)}},
		"br":       {{coding: "br", content: fillWindow("")}, {coding: "br", content: packed("br", nested)}},
		"layers": {
			{coding: "br, br, br", content: fillWindow(fillWindow(fillWindow("")))},
			{coding: "gzip, gzip, gzip", content: packed("gzip", emptyMembers)},
		},
	}
}

// The kernel's record of the peak resident memory shows whether a cap of 512 MiB would have killed the proxy.
func TestMemoryStaysUnder512MiB(t *testing.T) {
	t.Setenv("GOGC", "") // the bound is for the default garbage collector
	t.Setenv("GOMEMLIMIT", "")
	service := httptest.NewServer(http.HandlerFunc(acceptPayment))
	defer service.Close()
	s := newService(t)
	proxy := s.start(servertest.Build(t), service.URL, "defaults: {fingerprint: json}")
	process, err := procfs.NewProc(proxy.command.Process.Pid)
	require.NoError(t, err)
	floods := listCostlyBodies()
	mixed := slices.Concat(slices.Collect(maps.Values(floods))...)
	if testing.Short() {
		clear(floods)
	}
	floods["mixed"] = mixed
	for name, bodies := range floods {
		var flood errgroup.Group
		ended := make(chan struct{}, 500)
		for i := range cap(ended) {
			flood.Go(func() error {
				defer func() { ended <- struct{}{} }()
				return s.sendCostlyBody(fmt.Sprint(name, i), bodies[i%len(bodies)])
			})
		}
		<-ended
		payment := s.postAsAnn("/pay", name, `{"amount":1}`)
		for began := time.Now(); payment.status == http.StatusServiceUnavailable && time.Since(began) < patience; {
			require.NotContains(t, payment.body, "memory", "only a slow database may delay an ordinary payment")
			time.Sleep(100 * time.Millisecond)
			payment = s.postAsAnn("/pay", name, `{"amount":1}`)
		}
		require.NoError(t, flood.Wait(), name)
		require.Equal(t, http.StatusCreated, payment.status, name)
		status, err := process.NewStatus()
		require.NoError(t, err)
		t.Logf("peak after %s: %d MiB", name, status.VmHWM>>20)
		require.Positive(t, status.VmHWM)
		require.Less(t, status.VmHWM, uint64(512<<20), name)
	}
}

// sendCostlyBody sends a body on a connection of its own.
func (s *setup) sendCostlyBody(key string, body costlyBody) error {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	defer transport.CloseIdleConnections()
	transport.Protocols.SetHTTP1(!body.http2)
	transport.Protocols.SetUnencryptedHTTP2(body.http2)
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, s.url, strings.NewReader(body.content))
	if err != nil {
		return err
	}
	request.Header = http.Header{"Idempotency-Key": {key}, "Authorization": {"bob"}, "Content-Encoding": {body.coding}}
	response, err := (&http.Client{Transport: transport, Timeout: patience}).Do(request)
	if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, net.ErrClosed) {
		return nil // while the database is behind, the proxy refuses a request without reading its body
	}
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if got := readAll(response); got.status != http.StatusCreated && got.status != http.StatusServiceUnavailable {
		return fmt.Errorf("%s: status %d: %s", key, got.status, got.body)
	}
	return nil
}
