//go:build slow

package client_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

// The server is killed with kill -9 while the provider takes the money, and is then restarted. The program keeps
// retrying until the claim's lease has expired and the server has queried the provider.
func TestServerKilledAtWork(t *testing.T) {
	t.Parallel()
	binary := servertest.Build(t)
	for name, command := range programs(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			server, simulator := startProcess(t, binary)
			require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "charge", Fault: "delay", DelayMS: 1000}))
			p := program{t: t, command: command, folder: t.TempDir(), budget: "120"}
			ran := make(chan ended, 1)
			go func() { ran <- p.run(server.URL(), "order-1", "1000") }()
			require.Eventually(t, func() bool { return simulator.Requests()["alipay/charge"] == 1 }, time.Minute, time.Millisecond)
			server.Kill()
			require.NoError(t, server.Start(ctx))

			end := <-ran
			require.Equal(t, paid, end.code, end.stderr)
			require.Contains(t, end.stdout, `"status":"succeeded"`)
			require.Equal(t, 1, simulator.Requests()["alipay/charge"])
			require.Len(t, simulator.Ledger(), 1)
		})
	}
}

// startProcess starts a provider simulator and a payonce process. payonce gets the shortest lease that it accepts.
func startProcess(t *testing.T, binary string) (*demoenv.Server, *demoenv.Simulator) {
	t.Helper()
	ctx := t.Context()
	db := pgtest.New(t)
	require.NoError(t, apikeys.Store(ctx, db.Conn(t), apiKey, "shop", ""))
	address, err := freeport.Address(ctx)
	require.NoError(t, err)
	simulator := servertest.StartSimulator(t, "http://"+address)
	server := servertest.Start(t, demoenv.ServerOptions{
		Binary: binary, Address: address,
		Args:        []string{"serve", "--number-prefix", "none", "--provider-deadline", "2s", "--lease", "12s"},
		Environment: append(simulator.Environment("http://"+address), "PAYONCE_DATABASE_URL="+db.AppURL),
	})
	return server, simulator
}
