package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"uuid"

	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/rig/process"
)

const (
	// warmRequests is the number of warm-up requests for each route. It is a count and not a duration, because a JIT
	// compiles code after a number of calls.
	warmRequests = 1000
	warmClients  = 4
)

// runningApp is the running benchmark app of one framework, built with one version of the payonce package.
type runningApp struct {
	framework
	version *packageVersion
	// client reaches the routes that payonce guards, and plain all others. Most apps serve both in one process.
	client, plain *harness
	ops           []*load.Op
	// replay repeats a completed request. It is nil if the app runs on comparedRelease.
	replay *load.Op
}

// runApps starts the selected apps on each version of the packages, calls measure, and then checks what the requests
// wrote. measure gets one group of operations for each framework, and the same groups with their replays. Without
// a redisURL, the other libraries are left out.
func runApps(
	ctx context.Context, s *suite.Suite, versions []*packageVersion, redisURL string,
	measure func(ops, withReplays [][]*load.Op) error,
) error {
	s.Step("starting the apps and warming them up")
	servers := &fleet{clients: map[string]*harness{}}
	var apps []*runningApp
	var starting errgroup.Group
	for _, f := range selectFrameworks(s) {
		for _, v := range versions {
			if v.isReleased() && s.Quick && f.hasJIT { // These apps take the longest to build and start.
				continue
			}
			app := &runningApp{framework: f, version: v}
			apps = append(apps, app)
			starting.Go(func() error { return app.start(ctx, s, servers, redisURL) })
		}
	}
	err := starting.Wait()
	if err == nil {
		err = measure(groupOperations(apps))
	}
	servers.stop()
	if err != nil {
		return fmt.Errorf("%w%s", err, servers.logs)
	}
	for _, v := range versions {
		err = errors.Join(err, checkAppWrites(ctx, v, apps))
	}
	return err
}

// groupOperations joins the operations of each framework's versions. They must be adjacent, the current one first.
func groupOperations(apps []*runningApp) (ops, withReplays [][]*load.Op) {
	for i, app := range apps {
		if i == 0 || app.Name != apps[i-1].Name {
			ops, withReplays = append(ops, nil), append(withReplays, []*load.Op{app.replay})
		}
		last := len(ops) - 1
		ops[last], withReplays[last] = append(ops[last], app.ops...), append(withReplays[last], app.ops...)
	}
	return ops, withReplays
}

// build builds an app of build.sh and returns its command. A later experiment in the same run reuses the build in the
// app's folder.
func (a *runningApp) build(ctx context.Context, s *suite.Suite, app string) ([]string, error) {
	root, err := findRoot(ctx)
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(s.Postgres.Dir(), strings.ReplaceAll(a.version.prefix+app, " ", "-"))
	file := filepath.Join(dir, "command")
	if command, err := os.ReadFile(filepath.Clean(file)); err == nil {
		return strings.Split(string(command), "\n"), nil
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	command, err := process.Run(ctx, root, "bench/apps/build.sh", app, a.version.clients, dir)
	if err != nil {
		return nil, err
	}
	return strings.Split(command, "\n"), os.WriteFile(file, []byte(command), 0o600)
}

func (a *runningApp) startProcess(
	ctx context.Context, s *suite.Suite, servers *fleet, redisURL string, app string,
) (*harness, error) {
	name := a.version.prefix + app
	command, err := a.build(ctx, s, app)
	if err != nil {
		return nil, fmt.Errorf("build %s: %w", name, err)
	}
	return servers.startApp(ctx, name, command, "DATABASE_URL="+a.version.db.AppURL, "REDIS_URL="+redisURL)
}

// findClient returns the client of the process that serves a route.
func (a *runningApp) findClient(route string) *harness {
	if slices.ContainsFunc(modes, func(m mode) bool { return m.route == route }) {
		return a.client
	}
	return a.plain
}

func (a *runningApp) start(ctx context.Context, s *suite.Suite, servers *fleet, redisURL string) (err error) {
	routes := []string{routeUnguarded, routeCheckout, routeTransaction, routeSeparate}
	if a.HasTextbook && !a.version.isReleased() {
		routes = append(routes, routeTransaction+textbookSuffix, routeSeparate+textbookSuffix)
	}
	if a.Peer != "" && redisURL != "" && !a.version.isReleased() {
		routes = append(routes, routePeer)
	}
	if a.client, err = a.startProcess(ctx, s, servers, redisURL, a.app); err != nil {
		return err
	}
	if a.plain = a.client; a.HasTextbook {
		if a.plain, err = a.startProcess(ctx, s, servers, redisURL, a.app+"_plain"); err != nil {
			return err
		}
	}
	for _, route := range routes {
		a.ops = append(a.ops, a.newOperation(route))
	}
	if !a.version.isReleased() {
		if a.replay, err = a.client.prepareReplay(ctx, nameOperation(a.Name, routeReplay), "/"+routeTransaction, http.StatusCreated); err != nil {
			return err
		}
	}
	return a.warmUp(ctx, s)
}

// newOperation returns an operation that sends a new key to a route in each call. On a guarded route, the first call
// sends its request twice and checks that both responses are equal.
func (a *runningApp) newOperation(route string) *load.Op {
	h := a.findClient(route)
	replays := route != routeUnguarded
	return load.NewOp(nameOperation(a.Name, a.version.prefix+route), func(ctx context.Context, _ int, number int64) error {
		key := uuid.New().String()
		first, err := h.post(ctx, "/"+route, key, body(key, 1000))
		if err := first.expect(err, http.StatusCreated, "", nil); err != nil || !replays || number > 1 {
			return err
		}
		again, err := h.post(ctx, "/"+route, key, body(key, 1000))
		if err == nil && (again.status != first.status || !bytes.Equal(again.body, first.body)) {
			return fmt.Errorf("the retry got %d %s, not %d %s", again.status, again.body, first.status, first.body)
		}
		return err
	})
}

func (a *runningApp) warmUp(ctx context.Context, s *suite.Suite) error {
	callsEach := 20 // Drivers prepare a statement after a few calls on each connection.
	switch {
	case s.Quick:
		callsEach = 1
	case a.hasJIT:
		callsEach = max(callsEach, int(warmRequests/warmClients*s.Scale))
	}
	for _, op := range a.ops {
		if err := op.Warm(ctx, warmClients, callsEach); err != nil {
			return fmt.Errorf("warm up %s: %w", op.Name, err)
		}
	}
	return nil
}

// checkAppWrites verifies that each request to a version's apps wrote its rows once.
func checkAppWrites(ctx context.Context, v *packageVersion, apps []*runningApp) error {
	var ops []*load.Op
	var replayedKeys int64
	for _, app := range apps {
		if app.version == v {
			if ops = append(ops, app.ops...); app.replay != nil {
				replayedKeys++
			}
		}
	}
	keys := countCalls(ops, routeCheckout, routeTransaction, routeSeparate) + replayedKeys
	return checkRows(ctx, v.db, []rowCount{
		{"completed keys", completedKeys, keys},
		{"keys with a note", "guard.idempotency_keys WHERE note IS NOT NULL", 0},
		{"keys that had a note", "guard.idempotency_keys WHERE deadline IS NOT NULL", countCalls(ops, routeCheckout)},
		{"textbook keys", "textbook_keys WHERE completed_at IS NOT NULL", countCalls(ops, textbookSuffix)},
		{"orders", "orders", countCalls(ops, "") + replayedKeys},
	})
}
