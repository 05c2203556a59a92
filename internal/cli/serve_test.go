package cli

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// stopped is a server that was told to stop while a request was running.
type stopped struct {
	url     string
	answer  chan string
	drained atomic.Bool
	halted  chan struct{}
	ended   chan error
}

// stopWhileRunning starts a server, sends it a slow request, and tells the server to stop while that request runs. The
// request ends when the release channel is closed, or when the server calls its halt hook.
func stopWhileRunning(t *testing.T, s *settings, release chan struct{}) *stopped {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	running := make(chan struct{})
	it := &stopped{
		url: "http://" + listener.Addr().String(), answer: make(chan string, 1), halted: make(chan struct{}),
		ended: make(chan error, 1),
	}
	handler := http.NewServeMux()
	handler.HandleFunc("/quick", func(http.ResponseWriter, *http.Request) {})
	handler.HandleFunc("/slow", func(w http.ResponseWriter, _ *http.Request) {
		close(running)
		select {
		case <-release:
			_, _ = io.WriteString(w, "finished")
		case <-it.halted:
			_, _ = io.WriteString(w, "in doubt")
		}
	})
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		it.ended <- s.run(ctx, listener, handler, shutdownHooks{
			drain: func() { it.drained.Store(true) }, halt: func() { close(it.halted) },
		})
	}()
	go func() { it.answer <- get(t.Context(), it.url+"/slow") }()
	<-running
	stop()
	return it
}

// get returns the response's body, or the error's text.
func get(ctx context.Context, url string) string {
	got := apiclient.Client{}.Get(ctx, url)
	if got.Err != nil {
		return got.Err.Error()
	}
	return got.Body
}

func TestStopFinishesRunningRequests(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	it := stopWhileRunning(t, parseServerFlags(t), release)
	require.Eventually(t, func() bool { return get(t.Context(), it.url+"/quick") != "" }, time.Minute, time.Millisecond,
		"no new connections")
	close(release)
	require.Equal(t, "finished", <-it.answer)
	require.NoError(t, <-it.ended)
	require.True(t, it.drained.Load())
}

func TestStopHaltsWhatDoesNotFinish(t *testing.T) {
	t.Parallel()
	it := stopWhileRunning(t, parseServerFlags(t, "--stop-within", "10ms"), make(chan struct{}))
	require.Equal(t, "in doubt", <-it.answer)
	require.NoError(t, <-it.ended)
}

// silent is a provider that never responds.
type silent struct {
	psp.Provider
	asked chan struct{}
}

func (s silent) Name() string { return "alipay" }

func (silent) Numbers(string) psp.Numbers { return psp.Numbers{} }

func (silent) Policy() psp.Policy { return psp.Policy{} }

func (s silent) Query(ctx context.Context, _ psp.Trade) psp.ChargeResult {
	s.asked <- struct{}{}
	<-ctx.Done()
	return psp.ChargeResult{}
}

// At shutdown, the reconciler's provider calls are cancelled after --stop-within, just as requests are. A provider
// that never responds does not keep the server running.
func TestStopHaltsTheReconciler(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conn := db.Conn(t)
	inDoubt(t, conn)
	run(t, conn, `UPDATE payments.movements SET due_at = pg_catalog.now()`)
	s := parseServerFlags(t, "--database-url", db.AppURL, "--stop-within", "1ms", "--lease", "30m", "--provider-deadline", "20m")
	ctx, stop := context.WithCancel(t.Context())
	provider, ended := silent{asked: make(chan struct{})}, make(chan error, 1)
	go func() {
		ended <- s.serve(ctx, sharedOnly([]psp.Provider{provider}), slog.New(slog.NewTextHandler(t.Output(), nil)), nil)
	}()
	select {
	case <-provider.asked:
	case <-time.After(time.Minute):
		t.Fatal("the reconciler does not ask")
	}
	stop()
	select {
	case err := <-ended:
		require.NoError(t, err)
	case <-time.After(time.Minute):
		t.Fatal("the server waits for the provider")
	}
	require.Equal(t, "in_doubt", one(t, conn, `SELECT status FROM payments.charges`))
}

func TestStopServesOnWhileItLooksUnready(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	it := stopWhileRunning(t, parseServerFlags(t, "--drain-delay", "5s"), release)
	require.Eventually(t, it.drained.Load, time.Minute, time.Millisecond)
	require.Empty(t, get(t.Context(), it.url+"/quick"), "served while load balancers look away")
	close(release)
	require.Equal(t, "finished", <-it.answer)
	require.NoError(t, <-it.ended)
}
