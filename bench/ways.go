package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"sync"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/testkit/clientapps"
)

// The ways of using the guard that other code refers to.
const (
	waySQL   = "SQL functions"
	wayGo    = "Go"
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

// usage is one way of using the guard.
type usage struct {
	Name string
	// Goal is the most that its added p50 should be, divided by the floor's. Zero means none.
	Goal float64
	// Runtime names its app for clientapps.Build. Only packages have one.
	Runtime string
	driver  string
	// hasJIT means that the app compiles hot code while it runs.
	hasJIT bool
	// floorOf and baselineOf name the way whose floor or unguarded route it borrows.
	floorOf, baselineOf string
}

var usages = []usage{
	{Name: waySQL},
	{Name: wayGo, Goal: 1.5, Runtime: "go"},
	{Name: "Express", Goal: 1.8, Runtime: "node", hasJIT: true},
	{Name: "Java filter", Goal: 1.8, Runtime: "java", hasJIT: true},
	{Name: "Spring Boot", Runtime: "java/boot4-jpa", hasJIT: true},
	{Name: "FastAPI with psycopg", Goal: 1.6, Runtime: "python", driver: "psycopg"},
	{Name: "FastAPI with asyncpg", Goal: 1.6, Runtime: "python", driver: "asyncpg"},
	{Name: wayProxy, Goal: 1.5, floorOf: wayGo},
	{Name: wayAPI, floorOf: waySQL, baselineOf: waySQL},
}

func nameOperation(way, route string) string { return way + ", " + route }

// comparison names an operation and the one that its latency is added to.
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

// routePaths are the same in the apps of clients/conformance and in addSQLRoutes.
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

// prepareReplay completes a key and returns the operation that repeats its request.
func (u usage) prepareReplay(ctx context.Context, h *harness) (*load.Op, error) {
	path, status, key := "/capture", http.StatusNoContent, uuid.NewString()
	if u.Name == wayAPI {
		path, status = "/v1/charges", http.StatusCreated
	}
	request := body(key, 1000)
	first, err := h.post(ctx, path, key, request)
	if err := first.expect(err, status, "", nil); err != nil {
		return nil, fmt.Errorf("%s: %w", u.Name, err)
	}
	return load.NewOp(nameOperation(u.Name, routeReplay), func(ctx context.Context, _ int, _ int64) error {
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

// fleet holds the running server of each way.
type fleet struct {
	mu      sync.Mutex
	clients map[string]*harness
	stops   []func()
	// logs has the last logTail bytes of each app's output, after stop.
	logs string
}

const logTail = 1500

func (f *fleet) add(way string, h *harness, stop func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.clients[way], f.stops = h, append(f.stops, stop)
}

func (f *fleet) stop() {
	for _, stop := range f.stops {
		stop()
	}
}

// startFleet builds and starts all servers at once. The caller stops the fleet, also after an error.
func startFleet(ctx context.Context, s *suite.Suite, db *benchdb.DB) (*fleet, error) {
	f := &fleet{clients: map[string]*harness{}}
	var starting errgroup.Group
	for _, u := range usages {
		if u.Runtime != "" {
			starting.Go(func() error { return f.startApp(ctx, s, u, db) })
		}
	}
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

// startApp builds and starts a package's app.
func (f *fleet) startApp(ctx context.Context, s *suite.Suite, u usage, db *benchdb.DB) error {
	build := func(root, dir string) ([]string, error) { return clientapps.Build(ctx, root, dir, u.Runtime) }
	return f.buildAndStart(ctx, s, u.Name, build, "DATABASE_URL="+db.AppURL, "SCHEMA=guard", "DRIVER="+u.driver)
}

// buildAndStart starts the command that build returns. It gives build the repository and an empty folder.
func (f *fleet) buildAndStart(ctx context.Context, s *suite.Suite, name string, build func(root, dir string) ([]string, error), env ...string) error {
	root, err := findRoot(ctx)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(s.Postgres.Dir(), "app-")
	if err != nil {
		return fmt.Errorf("create a folder for %s: %w", name, err)
	}
	command, err := build(root, dir)
	if err != nil {
		return fmt.Errorf("build %s: %w", name, err)
	}
	var log bytes.Buffer
	app, err := clientapps.Start(ctx, command, &log, env...)
	if err != nil {
		return fmt.Errorf("start %s: %w\n%s", name, err, &log)
	}
	f.add(name, newHarness(app.Address), func() {
		app.Kill()
		if log.Len() > 0 {
			f.logs += fmt.Sprintf("\n%s logged:\n%s", name, log.Bytes()[max(0, log.Len()-logTail):])
		}
	})
	return nil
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
