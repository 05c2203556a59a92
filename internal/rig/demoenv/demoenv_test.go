//go:build slow

package demoenv_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

var nowhere = "http://" + freeport.Closed()

func TestEnvironmentConfiguresEveryProvider(t *testing.T) {
	t.Parallel()
	given := map[string]string{}
	for _, variable := range servertest.StartSimulator(t, nowhere).Environment(nowhere) {
		name, value, ok := strings.Cut(variable, "=")
		require.True(t, ok)
		given[name] = value
	}
	all, err := providers.Configured(func(name string) string { return given[name] }, nil)
	require.NoError(t, err)
	registered, err := providers.Configured(psptest.Keys(t).Configure(nowhere, nowhere), nil)
	require.NoError(t, err)
	require.Len(t, all, len(registered))
}

func newServer(t *testing.T, args ...string) *demoenv.Server {
	t.Helper()
	server, err := demoenv.NewServer(t.Context(), demoenv.ServerOptions{
		Binary: servertest.Build(t), Args: args, Dir: t.TempDir(), Name: "server",
		Environment: append(servertest.StartSimulator(t, nowhere).Environment(nowhere), "PAYONCE_DATABASE_URL="+pgtest.New(t).AppURL),
	})
	require.NoError(t, err)
	t.Cleanup(server.Kill)
	return server
}

// answers checks once whether the server is ready.
func answers(t *testing.T, server *demoenv.Server, within time.Duration) bool {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	return apiclient.Client{URL: server.URL()}.Get(ctx, "/readyz").Status == http.StatusOK
}

func TestServerIsPausedKilledAndStopped(t *testing.T) {
	t.Parallel()
	server := newServer(t, "serve", "--number-prefix", "none")
	ready := func() {
		t.Helper()
		require.Eventually(t, func() bool { return answers(t, server, time.Minute) }, time.Minute, time.Millisecond)
	}
	require.NoError(t, server.Start(t.Context()))
	require.NoError(t, server.Start(t.Context()), "it runs already")
	ready()
	server.Pause()
	require.Eventually(t, func() bool { return !answers(t, server, 200*time.Millisecond) }, time.Minute, time.Millisecond,
		"what was on its way when the signal was sent may still be answered")
	server.Continue()
	ready()
	server.Pause()
	server.Kill()
	require.False(t, answers(t, server, time.Minute))
	require.NoError(t, server.Start(t.Context()), "on the same address")
	ready()
	server.Pause()
	require.NoError(t, server.Stop(), "a paused one goes on to stop")
	require.False(t, answers(t, server, time.Minute))
	require.NoError(t, server.Stop())
}

func TestServerThatEndsAtOnceSaysWhy(t *testing.T) {
	t.Parallel()
	server := newServer(t, "serve", "--lease", "1s")
	err := server.Start(t.Context())
	require.ErrorContains(t, err, "--lease is 1s, but must be at least")
}

func TestMailboxDropsASecondDelivery(t *testing.T) {
	t.Parallel()
	mailbox, err := demoenv.NewMailbox(t.Context())
	require.NoError(t, err)
	t.Cleanup(mailbox.Close)
	deliver := func(id string) int {
		got := apiclient.Client{}.Post(t.Context(), mailbox.URL(), id, `{"order_id":"o1","kind":"order_confirmation"}`)
		require.NoError(t, got.Err)
		return got.Status
	}
	mailbox.LoseAnswers(1)
	require.Equal(t, http.StatusBadGateway, deliver("1"))
	require.Equal(t, http.StatusNoContent, deliver("1"))
	require.Equal(t, http.StatusNoContent, deliver("2"))
	require.Len(t, mailbox.Mails(), 2)
	deliver("")
	deliver("")
	require.Len(t, mailbox.Mails(), 4, "without an id nobody can tell")
	require.Equal(t, 5, mailbox.Deliveries())
}
