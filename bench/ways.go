package main

import (
	"context"
	"fmt"
	"net/http"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/suite"
)

// The ways of using the guard that other code refers to.
const (
	waySQL   = "SQL functions"
	wayProxy = "proxy"
	wayAPI   = "payment API"
)

// The routes of a way, as they appear in the names of its operations.
const (
	routeUnguarded = "unguarded"
	routeFloor     = "floor"
	routeNewKey    = "new key"
	routeReplay    = "replay"
)

// usage is one way of using the guard without a package.
type usage struct {
	Name string
	// Goal is the highest acceptable ratio of this way's added p50 to the floor's. Zero means that there is no goal.
	Goal float64
	// floorOf and baselineOf name another way whose floor, or whose unguarded route, this way is compared with.
	floorOf, baselineOf string
}

var usages = []usage{
	{Name: waySQL},
	{Name: wayProxy, Goal: 1.5, floorOf: waySQL},
	{Name: wayAPI, floorOf: waySQL, baselineOf: waySQL},
}

func nameOperation(way, route string) string { return way + ", " + route }

// comparison names an operation, and the baseline whose latency is subtracted from it.
type comparison struct{ operation, baseline string }

// compare returns the comparison for one of the way's routes.
func (u usage) compare(route string) comparison {
	switch {
	case route == routeFloor && u.floorOf != "":
		return usage{Name: u.floorOf}.compare(route)
	case u.baselineOf != "":
		return comparison{nameOperation(u.Name, route), nameOperation(u.baselineOf, routeUnguarded)}
	}
	return comparison{nameOperation(u.Name, route), nameOperation(u.Name, routeUnguarded)}
}

// routePaths are the same in the Go app of clients/conformance and in addSQLRoutes.
var routePaths = map[string]string{
	routeUnguarded: "/unguarded", routeFloor: "/floor", routeNewKey: "/capture",
}

// listOperations returns a way's operations, which it serves through h.
func (u usage) listOperations(h *harness) []*load.Op {
	switch u.Name {
	case wayAPI:
		return []*load.Op{load.NewOp(nameOperation(u.Name, routeNewKey), h.postNew("/v1/charges", "", body))}
	case wayProxy:
		return []*load.Op{
			load.NewOp(nameOperation(u.Name, routeUnguarded), h.postNewKey("/off")),
			load.NewOp(nameOperation(u.Name, routeNewKey), h.postNewKey("/capture")),
		}
	}
	var ops []*load.Op
	for _, route := range []string{routeUnguarded, routeFloor, routeNewKey} {
		ops = append(ops, load.NewOp(nameOperation(u.Name, route), h.postNewKey(routePaths[route])))
	}
	return ops
}

func (u usage) prepareReplay(ctx context.Context, h *harness) (*load.Op, error) {
	path, status := "/capture", http.StatusNoContent
	if u.Name == wayAPI {
		path, status = "/v1/charges", http.StatusCreated
	}
	return h.prepareReplay(ctx, nameOperation(u.Name, routeReplay), path, status)
}

// prepareReplay completes a key and returns the operation that repeats its request.
func (h *harness) prepareReplay(ctx context.Context, name, path string, status int) (*load.Op, error) {
	key := uuid.NewString()
	request := body(key, 1000)
	first, err := h.post(ctx, path, key, request)
	if err := first.expect(err, status, "", nil); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return load.NewOp(name, func(ctx context.Context, _ int, _ int64) error {
		got, err := h.post(ctx, path, key, request)
		return got.expect(err, status, "true", first.body)
	}), nil
}

// postNewKey sends each request with a random key, to a route that responds with 204.
func (h *harness) postNewKey(path string) load.Call {
	return func(ctx context.Context, _ int, _ int64) error {
		key := uuid.NewString()
		got, err := h.post(ctx, path, key, body(key, 1000))
		return got.expect(err, http.StatusNoContent, "", nil)
	}
}

// startFleet builds and starts all servers at once. The caller stops the fleet, also after an error.
func startFleet(ctx context.Context, s *suite.Suite, db *benchdb.DB) (*fleet, error) {
	f := &fleet{clients: map[string]*harness{}}
	var starting errgroup.Group
	starting.Go(func() error { return f.startProxy(ctx, s, db) })
	starting.Go(func() error {
		server, err := startHandlers(ctx, db.AppURL)
		if err == nil {
			f.add(waySQL, server.harness, server.stop)
			f.add(wayAPI, server.harness, func() {})
		}
		return err
	})
	return f, starting.Wait()
}

func (f *fleet) startProxy(ctx context.Context, s *suite.Suite, db *benchdb.DB) error {
	program, err := buildProgram(ctx, "payonce", ".", "./cmd/payonce")
	if err != nil {
		return err
	}
	upstream, stopUpstream, err := listen(ctx, http.HandlerFunc(respondEmpty))
	if err != nil {
		return err
	}
	current := &installation{program: program, logDir: s.Postgres.Dir(), db: db}
	h, err := current.startProxy(ctx, upstream)
	f.add(wayProxy, h, func() {
		current.stop()
		stopUpstream()
	})
	return err
}
