package main

import (
	"context"
	"fmt"
	"net/http"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/pspsim"
)

const (
	// manyClients is the number of clients in the throughput experiments.
	manyClients      = 64
	throughputRounds = 11
)

// measureServers measures the maximum throughput of the real serve and proxy commands.
func measureServers(ctx context.Context, s *suite.Suite) error {
	keys, err := newProviderKeys()
	if err != nil {
		return err
	}
	simulator := pspsim.New(pspsim.Options{Keys: keys, Quiet: true})
	defer simulator.Close()
	routes := http.NewServeMux()
	routes.Handle("/stripe/", simulator.Handler())
	routes.HandleFunc("/", serveUpstream)
	backend, stopBackend, err := listen(ctx, routes)
	if err != nil {
		return err
	}
	defer stopBackend()
	current, err := installCurrent(ctx, s, "bench_servers")
	if err != nil {
		return err
	}
	defer current.stop()
	api, err := current.start(ctx, "", configureProvider(keys, "stripe", backend), "serve")
	if err != nil {
		return err
	}
	proxy, err := current.startProxy(ctx, backend)
	if err != nil {
		return err
	}
	return s.Compare(ctx, report.Condition{Experiment: "servers", Clients: manyClients}, s.Seconds(0.8), throughputRounds,
		load.NewOp("proxy", proxy.postNew("/pay", body)), load.NewOp("serve", api.postNew("/v1/charges", encodeCardCharge)))
}

// encodeCardCharge returns the body of a card charge that succeeds immediately. A pending charge would leave
// background work that disturbs the next measurement.
func encodeCardCharge(orderID string, amount int) []byte {
	return fmt.Appendf(nil, `{"order_id":%q,"provider":"stripe","amount":%d,"currency":"USD","payment_method":"pm_card_visa"}`, orderID, amount)
}
