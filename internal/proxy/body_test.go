package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
)

// upload sends a body, and retries only while the database is slow.
func (s *setup) upload(client *http.Client, key, body string, hasLength bool) error {
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		request, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, s.url, strings.NewReader(body))
		if err != nil {
			return err
		}
		if !hasLength {
			request.ContentLength = -1
		}
		// With Expect, a refusal that leaves the body unread cannot break the connection.
		request.Header = http.Header{"Idempotency-Key": {key}, "Authorization": {"ann"}, "Expect": {"100-continue"}}
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		got := readAll(response)
		_ = response.Body.Close()
		switch {
		case got.status == http.StatusOK && got.body == fmt.Sprint(len(body)):
			return nil
		case got.status != http.StatusServiceUnavailable, strings.Contains(got.body, "memory"), time.Since(began) > patience:
			return fmt.Errorf("%s: status %d: %s", key, got.status, got.body)
		}
	}
}

func TestLargeBodiesWaitForMemory(t *testing.T) {
	t.Parallel()
	const uploads = 60
	large := strings.Repeat("x", 900_000)
	for name, isHTTP2 := range map[string]bool{"HTTP/1.1": false, "one HTTP/2 connection": true} {
		t.Run(name, func(t *testing.T) {
			var arrived atomic.Int64
			gate := make(chan struct{})
			open := sync.OnceFunc(func() { close(gate) })
			defer open()
			s, _ := serveHandler(t, "", func(w http.ResponseWriter, r *http.Request) {
				size, _ := io.Copy(io.Discard, r.Body)
				if size == int64(len(large)) {
					arrived.Add(1)
					<-gate
				}
				_, _ = fmt.Fprint(w, size)
			})
			transport := &http.Transport{Protocols: new(http.Protocols), ExpectContinueTimeout: patience}
			defer transport.CloseIdleConnections()
			transport.Protocols.SetHTTP1(!isHTTP2)
			transport.Protocols.SetUnencryptedHTTP2(isHTTP2)
			client := &http.Client{Transport: transport, Timeout: patience}
			for i, size := range []int{0, 0, 16383, 16383, 16384, 16384, 16385, 16385, 1 << 20, 1 << 20} {
				require.NoError(t, s.upload(client, fmt.Sprint("edge", i), strings.Repeat("x", size), i%2 == 0))
			}

			var all errgroup.Group
			for i := range uploads {
				all.Go(func() error { return s.upload(client, fmt.Sprint(i), large, i%2 == 0) })
			}
			isFull := func() bool { return arrived.Load()+s.handler.CountQueuedBodies() == uploads }
			require.Eventually(t, isFull, patience, time.Millisecond)
			require.NoError(t, s.upload(client, "small", `{"amount":1}`, true))
			require.LessOrEqual(t, arrived.Load()*int64(len(large)-16<<10), int64(32<<20))
			open()
			require.NoError(t, all.Wait())
			require.EqualValues(t, uploads, arrived.Load())
			require.Eventually(t, s.handler.ExhaustMemory, patience, time.Millisecond, "all memory is returned")
		})
	}
}

func TestQueuedBodiesLeaveRoomAndEndAtAHalt(t *testing.T) {
	t.Parallel()
	s, _ := serveHandler(t, "", acceptPayment)
	s.handler.SetQueueLimits(time.Hour, 3)
	defer s.handler.Halt()
	require.True(t, s.handler.ExhaustMemory())
	large := strings.Repeat("x", 20_000)
	var queued errgroup.Group
	queued.Go(func() error { return s.upload(&http.Client{Timeout: patience}, "queued", large, true) })
	require.Eventually(t, func() bool { return s.handler.CountQueuedBodies() == 1 }, patience, time.Millisecond)
	require.Equal(t, "server_busy", s.postAsAnn("/pay", "next", large).code())
	require.Equal(t, http.StatusCreated, s.postAsAnn("/pay", "next", `{"amount":1}`).status)
	s.handler.Halt()
	require.ErrorContains(t, queued.Wait(), "server_busy")
}
