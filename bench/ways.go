package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
)

// The names of the ways to use the guard without a package.
const (
	waySQL   = "SQL functions"
	wayPair  = "`guard.start` and `guard.finish`"
	wayProxy = "proxy"
	wayAPI   = "payment API: the whole charge"
	// wayShare is the payment API against a twin that skips the key.
	wayShare = "payment API: the guard's share"
)

// The kinds of request that are measured. They are part of an operation's name, as in "proxy, new key".
// routeFloor is the floor: the least database work that any durable guard must do, one INSERT and one UPDATE.
const (
	routeUnguarded = "unguarded"
	routeFloor     = "floor"
	routeNewKey    = "new key"
	routeReplay    = "replay"
	routeReleased  = releasedPrefix + routeNewKey
)

// usage is one way of using the guard without a package.
type usage struct {
	Name string
	// Each usage is compared with two reference routes. routeUnguarded has no
	// guard, and routeFloor does only the minimum database work of a guard. A usage that lacks one of these routes
	// borrows another usage's measurements. floorOf names that other usage for routeFloor, and baselineOf names it for
	// routeUnguarded.
	floorOf, baselineOf string
}

var usages = []usage{
	{Name: waySQL},
	{Name: wayPair, floorOf: waySQL, baselineOf: waySQL},
	{Name: wayProxy, floorOf: waySQL},
	{Name: wayAPI, floorOf: waySQL, baselineOf: waySQL},
	{Name: wayShare},
}

func nameOperation(way, route string) string { return way + ", " + route }

// comparison names an operation, and the baseline whose latency is subtracted from it.
type comparison struct{ operation, baseline string }

// compare pairs one of u's routes with the unguarded route that is its baseline.
func (u usage) compare(route string) comparison {
	if route == routeFloor && u.floorOf != "" {
		return usage{Name: u.floorOf}.compare(route)
	}
	baseline := routeUnguarded
	if route == routeReleased && u.Name != wayPair { // The pair is only SQL, so one process serves both of its versions.
		baseline = releasedPrefix + baseline
	}
	return comparison{nameOperation(u.Name, route), nameOperation(cmp.Or(u.baselineOf, u.Name), baseline)}
}

// routePaths maps each route to its URL path in addSQLRoutes. The fulltable experiment also sends requests to
// /unguarded and /capture in the Go app of tests/packages/conformance, so these two paths must match that app's.
var routePaths = map[string]string{
	routeUnguarded: "/unguarded", routeFloor: "/floor", routeNewKey: "/capture",
}

// nameRatio names the p50 that u adds, divided by what it added in comparedRelease.
func (u usage) nameRatio() string { return u.Name + ": added p50 / release" }

// listOperations returns the operations to measure for u. They send their requests to the servers of f.
func (u usage) listOperations(f *fleet) (ops []*load.Op) {
	add := func(route string, call load.Call) { ops = append(ops, load.NewOp(nameOperation(u.Name, route), call)) }
	h, rival := f.clients[u.Name], f.clients[rivalPrefix+u.Name]
	switch u.Name {
	case waySQL:
		for _, route := range []string{routeUnguarded, routeFloor, routeNewKey} {
			add(route, h.postNewKey(routePaths[route]))
		}
		add(releasedPrefix+routeUnguarded, rival.postNewKey(routePaths[routeUnguarded]))
		add(routeReleased, rival.postNewKey(routePaths[routeNewKey]))
	case wayPair:
		add(routeNewKey, h.postNewKey(pairPath))
		add(routeReleased, h.postNewKey(releasedPairPath))
	case wayProxy:
		add(routeUnguarded, h.postNewKey("/off"))
		add(routeNewKey, h.postNewKey("/capture"))
		add(releasedPrefix+routeUnguarded, rival.postNewKey("/off"))
		add(routeReleased, rival.postNewKey("/capture"))
	case wayAPI:
		add(routeNewKey, h.postNew("/v1/charges", body))
		add(routeReleased, rival.postNew("/v1/charges", body))
	case wayShare:
		add(routeUnguarded, rival.postNew("/v1/charges", body))
		add(routeNewKey, h.postNew("/v1/charges", body))
	}
	return ops
}

func (u usage) prepareReplay(ctx context.Context, h *harness) (*load.Op, error) {
	path, status := "/capture", http.StatusNoContent
	switch u.Name {
	case wayPair:
		path = pairPath
	case wayAPI:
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

// rivalPrefix marks a usage's second server in a fleet: that of comparedRelease, or the twin that skips the key.
const rivalPrefix = "rival of "

// startFleet starts the proxies and the handlers in parallel. The caller must stop the fleet, even after an error.
func startFleet(ctx context.Context, current, release *installation, t twins) (*fleet, error) {
	f := &fleet{clients: map[string]*harness{}}
	program, releasedProgram, err := findHandlerPrograms(ctx)
	if err != nil {
		return f, err
	}
	var starting errgroup.Group
	starting.Go(func() error { // The proxies share their routes file, so they start in turn.
		return errors.Join(f.startProxy(ctx, wayProxy, current), f.startProxy(ctx, rivalPrefix+wayProxy, release))
	})
	for _, h := range []struct {
		program string
		db      *benchdb.DB
		ways    []string
	}{
		{program, current.db, []string{waySQL, wayPair, wayAPI}},
		{releasedProgram, release.db, []string{rivalPrefix + waySQL, rivalPrefix + wayAPI}},
		{program, t.guarded, []string{wayShare}},
		{program, t.keyless, []string{rivalPrefix + wayShare}},
	} {
		starting.Go(func() error {
			server, err := startHandlers(ctx, h.program, h.db.AppURL, releaseVariable+"="+release.db.AppURL)
			if err != nil {
				return err
			}
			stop := sync.OnceFunc(server.stop)
			for _, way := range h.ways {
				f.add(way, server.harness, stop)
			}
			return nil
		})
	}
	return f, starting.Wait()
}

func (f *fleet) startProxy(ctx context.Context, name string, i *installation) error {
	upstream, stopUpstream, err := listen(ctx, http.HandlerFunc(respondEmpty))
	if err != nil {
		return err
	}
	h, err := i.startProxy(ctx, upstream)
	f.add(name, h, func() {
		i.stop()
		stopUpstream()
	})
	return err
}
