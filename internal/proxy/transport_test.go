package proxy_test

import (
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

type writeCounter struct {
	net.Conn

	writes *atomic.Int64
}

func (c writeCounter) Write(data []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(data)
}

// Each write wakes the upstream, which costs more than any of the proxy's own steps.
func TestASmallRequestIsForwardedInOneWrite(t *testing.T) {
	t.Parallel()
	s, _ := serveHandler(t, "", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	})
	var writes atomic.Int64
	s.handler.WrapConnections(func(conn net.Conn) net.Conn { return writeCounter{conn, &writes} })
	for key, body := range map[string]string{"empty": "", "usual": `{"amount":100}`, "long": strings.Repeat("a", 2000)} {
		require.Equal(t, body, s.postAsAnn("/pay", key, body).body)
		require.EqualValues(t, 1, writes.Swap(0), key)
	}
}
