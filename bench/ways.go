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

// The names of the three ways to use the guard without a package.
const (
	waySQL   = "SQL functions"
	wayProxy = "proxy"
	wayAPI   = "payment API"
)

// The kinds of request that are measured. They are part of an operation's name, as in "proxy, new key".
// routeFloor is the floor: the least database work that any durable guard must do, one INSERT and one UPDATE.
const (
	routeUnguarded = "unguarded"
	routeFloor     = "floor"
	routeNewKey    = "new key"
	routeReplay    = "replay"
)

// usage is one way of using the guard without a package.
type usage struct {
	Name string
	// Each usage (SQL functions, proxy or payment API) is compared with two reference routes. routeUnguarded has no
	// guard, and routeFloor does only the minimum database work of a guard. A usage that lacks one of these routes
	// borrows another usage's measurements. floorOf names that other usage for routeFloor, and baselineOf names it for
	// routeUnguarded.
	floorOf, baselineOf string
}

var usages = []usage{
	{Name: waySQL},
	{Name: wayProxy, floorOf: waySQL},
	{Name: wayAPI, floorOf: waySQL, baselineOf: waySQL},
}

func nameOperation(way, route string) string { return way + ", " + route }

// comparison names an operation, and the baseline whose latency is subtracted from it.
type comparison struct{ operation, baseline string }

// compare pairs one of u's routes with the unguarded route that is its baseline.
func (u usage) compare(route string) comparison {
	switch {
	case route == routeFloor && u.floorOf != "":
		return usage{Name: u.floorOf}.compare(route)
	case u.baselineOf != "":
		return comparison{nameOperation(u.Name, route), nameOperation(u.baselineOf, routeUnguarded)}
	}
	return comparison{nameOperation(u.Name, route), nameOperation(u.Name, routeUnguarded)}
}

// routePaths maps each route to its URL path in addSQLRoutes. The fulltable experiment also sends requests to
// /unguarded and /capture in the Go app of clients/conformance, so these two paths must match that app's.
var routePaths = map[string]string{
	routeUnguarded: "/unguarded", routeFloor: "/floor", routeNewKey: "/capture",
}

// listOperations returns the operations to measure for u. They send their requests through h.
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

// startFleet builds and starts the proxy and the handlers in parallel. The caller must stop the fleet, even after an
// error.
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
