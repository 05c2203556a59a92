package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"sync"
	"uuid"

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
	// routeTextbookSQL is the guard that a reader would write by hand: a SELECT, an INSERT and an UPDATE.
	routeTextbookSQL    = "textbook SQL"
	routeTextbookReplay = "textbook replay"
)

// usage is one way of using the guard without a package.
type usage struct {
	Name string
	// baselineOf names the usage whose routeUnguarded is subtracted, if this one has none.
	baselineOf string
}

var (
	usageSQL   = usage{Name: waySQL}
	usagePair  = usage{Name: wayPair, baselineOf: waySQL}
	usageProxy = usage{Name: wayProxy}
	usageAPI   = usage{Name: wayAPI, baselineOf: waySQL}
	usageShare = usage{Name: wayShare}
	usages     = []usage{usageSQL, usagePair, usageProxy, usageAPI, usageShare}
)

func nameOperation(way, route string) string { return way + ", " + route }

// comparison names an operation, and the baseline whose latency is subtracted from it.
type comparison struct{ operation, baseline string }

// compare pairs one of u's routes with the unguarded route that is its baseline.
func (u usage) compare(route string) comparison {
	baseline := routeUnguarded
	if route == routeReleased {
		baseline = releasedPrefix + baseline
	}
	return comparison{nameOperation(u.Name, route), nameOperation(cmp.Or(u.baselineOf, u.Name), baseline)}
}

// routePaths maps each route to its URL path in addSQLRoutes. The fulltable experiment also sends requests to
// /unguarded and /capture in the Go app of tests/packages/conformance, so these two paths must match that app's.
var routePaths = map[string]string{
	routeUnguarded: "/unguarded", routeFloor: "/floor", routeNewKey: "/capture", routeTextbookSQL: "/textbook",
}

// nameRatio names the p50 that u adds, divided by what it added in comparedRelease.
func (u usage) nameRatio() string { return u.Name + ": added p50 / release" }

// listOperations returns the operations to measure for u. They send their requests to the servers of f. Operations
// whose server f lacks are left out.
func (u usage) listOperations(f *fleet) (ops []*load.Op) {
	add := func(route string, server *harness, path string) {
		switch {
		case server == nil:
		case path == chargesPath:
			ops = append(ops, load.NewOp(nameOperation(u.Name, route), server.postNew(path, body)))
		default:
			ops = append(ops, load.NewOp(nameOperation(u.Name, route), server.postNewKey(path)))
		}
	}
	h, rival := f.clients[u.Name], f.clients[rivalPrefix+u.Name]
	switch u.Name {
	case waySQL:
		for _, route := range []string{routeUnguarded, routeFloor, routeTextbookSQL, routeNewKey} {
			add(route, h, routePaths[route])
		}
		add(releasedPrefix+routeUnguarded, rival, routePaths[routeUnguarded])
		add(routeReleased, rival, routePaths[routeNewKey])
	case wayPair:
		add(routeNewKey, h, pairPath)
		add(routeReleased, rival, pairPath)
	case wayProxy:
		add(routeUnguarded, h, "/off")
		add(routeNewKey, h, "/capture")
		add(releasedPrefix+routeUnguarded, rival, "/off")
		add(routeReleased, rival, "/capture")
	case wayAPI:
		add(routeNewKey, h, chargesPath)
		add(routeReleased, rival, chargesPath)
	case wayShare:
		add(routeUnguarded, rival, chargesPath)
		add(routeNewKey, h, chargesPath)
	}
	return ops
}

const chargesPath = "/v1/charges"

func (u usage) prepareReplay(ctx context.Context, h *harness) (*load.Op, error) {
	path, status := "/capture", http.StatusNoContent
	switch u.Name {
	case wayPair:
		path = pairPath
	case wayAPI:
		path, status = chargesPath, http.StatusCreated
	}
	return h.prepareReplay(ctx, nameOperation(u.Name, routeReplay), path, status)
}

// prepareReplay completes a key and returns the operation that repeats its request.
func (h *harness) prepareReplay(ctx context.Context, name, path string, status int) (*load.Op, error) {
	key := uuid.New().String()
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
		key := uuid.New().String()
		got, err := h.post(ctx, path, key, body(key, 1000))
		return got.expect(err, http.StatusNoContent, "", nil)
	}
}

// rivalPrefix marks a usage's second server in a fleet: that of comparedRelease, or the twin that skips the key.
const rivalPrefix = "rival of "

// handlerSet describes one process of handlers, and the ways that it serves.
type handlerSet struct {
	program     string
	db          *benchdb.DB
	ways        []string
	environment []string
}

// listHandlers describes the processes of both twins.
func (t twins) listHandlers(program string, environment ...string) []handlerSet {
	return []handlerSet{
		{program, t.guarded, []string{wayShare}, environment},
		{program, t.keyless, []string{rivalPrefix + wayShare}, environment},
	}
}

// startFleet starts the proxies and the handlers in parallel. release may be nil. The caller must stop the fleet, even
// after an error.
func startFleet(ctx context.Context, current, release *installation, t twins) (*fleet, error) {
	f := &fleet{clients: map[string]*harness{}}
	program, err := os.Executable()
	if err != nil {
		return f, fmt.Errorf("find this program: %w", err)
	}
	own := handlerSet{program: program, db: current.db, ways: []string{waySQL, wayPair, wayAPI}}
	sets := t.listHandlers(program)
	if release != nil {
		released, err := buildReleasedHandlers(ctx)
		if err != nil {
			return f, err
		}
		ways := []string{rivalPrefix + waySQL, rivalPrefix + wayPair, rivalPrefix + wayAPI}
		sets = append(sets, handlerSet{released, release.db, ways, nil})
	}
	var starting errgroup.Group
	starting.Go(func() error { // The proxies share their routes file, so they start in turn.
		if err := f.startProxy(ctx, wayProxy, current); err != nil || release == nil {
			return err
		}
		return f.startProxy(ctx, rivalPrefix+wayProxy, release)
	})
	starting.Go(func() error { return f.startHandlerSets(ctx, append(sets, own)) })
	return f, starting.Wait()
}

func (f *fleet) startHandlerSets(ctx context.Context, sets []handlerSet) error {
	var starting errgroup.Group
	for _, set := range sets {
		starting.Go(func() error {
			server, err := startHandlers(ctx, set.program, set.db.AppURL, set.environment...)
			if err != nil {
				return err
			}
			stop := sync.OnceFunc(server.stop)
			for _, way := range set.ways {
				f.add(way, server.harness, stop)
			}
			return nil
		})
	}
	return starting.Wait()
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
