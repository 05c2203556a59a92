package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/google/uuid"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/suite"
)

// framework is an app of bench/apps, which uses a package as its README does.
type framework struct {
	Name string
	// Budget is the goal for its added p50, in milliseconds.
	Budget float64
	// Peer is the alternative library that the app also serves, if there is one.
	Peer string
	// app is its name for build.sh.
	app    string
	hasJIT bool
}

var frameworks = []framework{
	{Name: "FastAPI with SQLAlchemy", Budget: budget, app: "fastapi_sync"},
	{Name: "FastAPI with async SQLAlchemy", Budget: budget, app: "fastapi_async", Peer: "asgi-idempotency-header"},
	{Name: "Django", Budget: budget, app: "django"},
	{Name: "Express with Prisma", Budget: budget, app: "prisma", hasJIT: true, Peer: "@node-idempotency/core"},
	{Name: "Spring Boot with JPA", Budget: 1, app: "spring", hasJIT: true},
	{Name: "Gin with GORM", Budget: 1, app: "gorm"},
}

// The apps' routes besides routeUnguarded and routeFloor. Each name is also a path.
const (
	routeGuarded = "guarded"
	routePeer    = "peer"
)

// ofRelease ends the name of an app that runs on the released package.
const ofRelease = " (released)"

// These routes are slower than an empty one, so they need longer slices back to back.
var frameworkPaces = []pace{backToBack.withSlices(0.08), paces[1].withSlices(0.15)}

// compare returns the comparison for a route, or for "release". Each baseline is served by the same process.
func (f framework) compare(route string) comparison {
	name := f.Name
	if route == "release" {
		name, route = name+ofRelease, routeGuarded
	}
	return comparison{nameOperation(name, route), nameOperation(name, routeUnguarded)}
}

// nameRatio names the p50 that the guard adds, divided by what another route adds.
func (f framework) nameRatio(route string) string { return nameOperation(f.Name, "added p50 / "+route) }

// measureFrameworks measures a route that writes through an ORM, with the claim in its transaction.
func measureFrameworks(ctx context.Context, s *suite.Suite) error {
	current, released, err := prepareVersions(ctx, s)
	if err != nil {
		return err
	}
	servers, err := startFrameworks(ctx, s, current, released)
	if err == nil {
		err = compareFrameworks(ctx, s, servers, current, released)
	}
	servers.stop()
	if err != nil {
		return fmt.Errorf("%w%s", err, servers.logs)
	}
	return errors.Join(current.checkWrites(ctx), released.checkWrites(ctx))
}

func compareFrameworks(ctx context.Context, s *suite.Suite, servers *fleet, versions ...*packageVersion) error {
	var failures error
	s.Step("warming up")
	var ops []*load.Op
	for _, f := range frameworks {
		for _, v := range versions {
			for _, route := range v.listRoutes(f, s.Quick) {
				op, err := v.prepareRoute(ctx, s, f, route, servers.clients[f.Name+v.suffix])
				if err != nil {
					failures = errors.Join(failures, fmt.Errorf("%s: %w", op.Name, err))
				}
				ops = append(ops, op)
			}
		}
	}
	if failures != nil {
		return failures
	}
	for _, p := range frameworkPaces {
		if err := p.measure(ctx, s, "frameworks", ops); err != nil {
			return err
		}
		recordFrameworks(s, p)
	}
	return nil
}

func (v *packageVersion) listRoutes(f framework, quick bool) []string {
	routes := []string{routeUnguarded, routeGuarded}
	switch {
	case v.suffix == ofRelease && quick && f.hasJIT: // These apps take the longest to build and start.
		return nil
	case v.suffix == ofRelease:
		return routes
	case f.Peer != "":
		return append(routes, routeFloor, routePeer)
	}
	return append(routes, routeFloor)
}

// prepareRoute returns the warmed-up operation of a route. Behind a guard, its first call also checks a replay.
func (v *packageVersion) prepareRoute(ctx context.Context, s *suite.Suite, f framework, route string, h *harness) (*load.Op, error) {
	replays := slices.Contains([]string{routeGuarded, routePeer}, route)
	op := load.NewOp(nameOperation(f.Name+v.suffix, route), func(ctx context.Context, _ int, number int64) error {
		key := uuid.NewString()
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
	v.ops = append(v.ops, op)
	callsEach := 20 // Drivers prepare a statement after a few calls on each connection.
	switch {
	case s.Quick:
		callsEach = 1
	case f.hasJIT:
		callsEach = max(callsEach, int(warmRequests/warmClients*s.Scale))
	}
	return op, op.Warm(ctx, warmClients, callsEach)
}

func (v *packageVersion) checkWrites(ctx context.Context) error {
	return checkRows(ctx, v.db, []rowCount{
		{"completed keys", completedKeys, countCalls(v.ops, nameOperation("", routeGuarded))},
		{"floor rows", "floor_keys", countCalls(v.ops, routeFloor)},
		{"orders", "orders", countCalls(v.ops, "")},
	})
}

func recordFrameworks(s *suite.Suite, p pace) {
	condition := p.condition("frameworks")
	for _, f := range frameworks {
		guarded := f.compare(routeGuarded)
		s.RecordAdded(condition, p.Name, guarded.operation, guarded.baseline)
		for _, route := range []string{"release", routeFloor, routePeer} {
			if other := f.compare(route); s.Result.Lookup(condition, other.operation) != nil {
				s.RecordAdded(condition, p.Name, other.operation, other.baseline)
				p.recordRatio(s, "frameworks", f.nameRatio(route), guarded, other)
			}
		}
	}
}
