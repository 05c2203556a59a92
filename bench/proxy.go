package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"

	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/suite"
)

// The operations of the proxy experiment.
const (
	opProxyOff    = "proxy, not guarded"
	opProxyNewKey = "proxy, new key"
	opProxyReplay = "proxy, replay"
)

const proxyRoutes = `
service: bench
defaults: {scope: "fixed:bench"}
routes:
  - {path: /off, guard: "off"}
`

// measureProxy compares a guarded and an unguarded route of one payonce proxy.
func measureProxy(ctx context.Context, s *suite.Suite) error {
	current, err := installCurrent(ctx, s, "bench_proxy")
	if err != nil {
		return err
	}
	defer current.stop()
	upstream, stopUpstream, err := listen(ctx, http.HandlerFunc(serveUpstream))
	if err != nil {
		return err
	}
	defer stopUpstream()
	h, err := current.startProxy(ctx, upstream)
	if err != nil {
		return err
	}
	err = measureOverhead(ctx, s, "proxy", load.NewOp(opProxyOff, h.postNew("/off", "", body)), load.NewOp(opProxyNewKey, h.postNew("/pay", "", body)))
	if err != nil {
		return err
	}
	postKnown := func(ctx context.Context, replayed string) error {
		got, err := h.post(ctx, "/pay", "known", body("known", 1000))
		return got.expect(err, http.StatusCreated, replayed, guardops.Response().Body)
	}
	if err := postKnown(ctx, ""); err != nil {
		return err
	}
	return s.CompareAll(ctx, []suite.Point{atRate(s, "proxy", 400)}, 5,
		load.NewOp(opProxyReplay, func(ctx context.Context, _ int, _ int64) error { return postKnown(ctx, "true") }))
}

// serveUpstream simulates the service behind the proxy. It responds with 201 immediately.
func serveUpstream(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusCreated)
	_, _ = w.Write(guardops.Response().Body)
}

func (i *installation) startProxy(ctx context.Context, upstream string, environment ...string) (*harness, error) {
	routes := filepath.Join(i.logDir, "routes.yaml")
	if err := os.WriteFile(routes, []byte(proxyRoutes), 0o600); err != nil {
		return nil, fmt.Errorf("write the routes file: %w", err)
	}
	return i.start(ctx, "", environment, "proxy", "--upstream", "http://"+upstream, "--routes", routes)
}
