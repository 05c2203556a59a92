package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"

	"github.com/payonce/payonce/bench/internal/guardops"
)

const proxyRoutes = `
service: bench
defaults: {scope: "fixed:bench"}
routes:
  - {path: /off, guard: "off"}
`

// serveUpstream simulates the service behind the proxy. It responds with 201 immediately.
func serveUpstream(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusCreated)
	_, _ = w.Write(guardops.Response().Body)
}

func (i *installation) startProxy(ctx context.Context, upstream string) (*harness, error) {
	routes := filepath.Join(i.logDir, "routes.yaml")
	if err := os.WriteFile(routes, []byte(proxyRoutes), 0o600); err != nil {
		return nil, fmt.Errorf("write the routes file: %w", err)
	}
	return i.start(ctx, "", nil, "proxy", "--upstream", "http://"+upstream, "--routes", routes)
}
