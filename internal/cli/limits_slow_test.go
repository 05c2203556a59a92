//go:build slow

package cli

import (
	"bufio"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The server disconnects a client that sends a header or a body one byte at a
// time, and a client that leaves its connection idle.
func TestSlowClientsAreCutOff(t *testing.T) {
	t.Parallel()
	bodies := make(chan error, 1)
	address := limited(t, 2*time.Second, func(_ http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			_, err := io.ReadAll(r.Body)
			bodies <- err
		}
	})
	for name, begins := range map[string]string{
		"header":  "GET / HTTP/1.1\r\nHost: a\r\nX-Slow: ",
		"nothing": "",
	} {
		conn := dial(t, address)
		_, err := io.WriteString(conn, begins)
		require.NoError(t, err)
		if begins != "" {
			go drip(conn, "a")
		}
		_, err = io.ReadAll(conn)
		require.False(t, isTimeout(err), "%s: the server waits for ever", name)
	}

	body := dial(t, address)
	_, err := io.WriteString(body, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000\r\n\r\n")
	require.NoError(t, err)
	go drip(body, "a")
	require.True(t, isTimeout(<-bodies), "the handler is told at last")

	idle := dial(t, address)
	_, err = io.WriteString(idle, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	require.NoError(t, err)
	reader := bufio.NewReader(idle)
	response, err := http.ReadResponse(reader, nil)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	_, err = reader.ReadByte()
	require.ErrorIs(t, err, io.EOF, "an idle connection is closed")
}
