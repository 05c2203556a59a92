package main

import (
	"context"
	"slices"
	"strings"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/suite"
)

// framework is an app in bench/apps, which uses a payonce package in the way that the package's README shows.
type framework struct {
	Name string
	// Peers are the other idempotency libraries that the app runs, for comparison.
	Peers []peer
	// app is the app's name in build.sh and in the --app flag.
	app      string
	language string
	hasJIT   bool
	// HasTextbook means that the app has the textbook guard. All routes that need no payonce then run in a second
	// process, because payonce's SQLAlchemy listeners slow down every route of theirs.
	HasTextbook bool
}

// peer is a library with the route that it guards.
type peer struct{ Name, Route string }

var frameworks = []framework{
	{Name: "FastAPI with SQLAlchemy", app: "fastapi_sync", language: "Python", HasTextbook: true},
	{Name: "FastAPI with async SQLAlchemy", app: "fastapi_async", language: "Python", HasTextbook: true, Peers: []peer{
		{"`asgi-idempotency-header` on Redis", routePeer},
	}},
	{Name: "Django", app: "django", language: "Python"},
	{Name: "Express with Prisma", app: "prisma", language: "Node.js", hasJIT: true, Peers: []peer{
		{"`@node-idempotency/core` on Redis", routePeer}, {"idempot-js on PostgreSQL", routeIdempot},
	}},
	{Name: "Spring Boot with JPA", app: "spring", language: "Java", hasJIT: true},
	{Name: "Gin with GORM", app: "gorm", language: "Go"},
}

func listAppNames() (names []string) {
	for _, f := range frameworks {
		names = append(names, f.app)
	}
	return names
}

// selectFrameworks applies --app.
func selectFrameworks(s *suite.Suite) []framework {
	return slices.DeleteFunc(slices.Clone(frameworks), func(f framework) bool { return len(s.Apps) > 0 && !slices.Contains(s.Apps, f.app) })
}

// The apps' routes besides routeUnguarded. Each name is also a path.
const (
	routeTransaction = "transaction"
	// routeSeparate is guarded without the `transaction` option, so its handler commits separately from the guard.
	routeSeparate = "separate"
	// routeCheckout has the options of the manual's safe checkout: `transaction`, `recovers` and a note.
	routeCheckout = "checkout"
	routePeer     = "peer"
	// floorSuffix ends the name of a floor route. For example, "transaction-floor" has the handler of "transaction",
	// but replaces the guard with one INSERT and one UPDATE.
	floorSuffix = "-" + routeFloor
	// textbookSuffix ends the name of a route that has the textbook guard instead.
	textbookSuffix = "-textbook"
	// releasedPrefix is put before a route's name if the app runs on the packages of comparedRelease.
	releasedPrefix = "release "
)

// These two are no paths. Each is a read-only request and then a write, on the same connection pool.
const (
	routeMixed         = "mixed"
	routeMixedBaseline = "mixed baseline"
)

// mode is a way to guard a route.
type mode struct {
	Name, Route string
	// Floor is the route that makes this mode's commits with bare SQL.
	Floor string
}

var (
	modes = []mode{
		{"in the safe checkout", routeCheckout, routeTransaction + floorSuffix},
		{"with `transaction`", routeTransaction, routeTransaction + floorSuffix},
		{"without `transaction`", routeSeparate, routeSeparate + floorSuffix},
	}
	mixedMode = mode{"with `transaction`, in mixed traffic", routeMixed, routeTransaction + floorSuffix}
	allModes  = append(slices.Clone(modes), mixedMode)
)

// Released returns this mode's route on the packages of comparedRelease.
func (m mode) Released() string { return releasedPrefix + m.Route }

// Textbook returns the route that makes this mode's commits with the textbook guard.
func (m mode) Textbook() string { return strings.TrimSuffix(m.Floor, floorSuffix) + textbookSuffix }

// compare pairs a route with its baseline, which is the unguarded route of the same app and version.
func (f framework) compare(route string) comparison {
	baseline := routeUnguarded
	if strings.HasSuffix(route, routeMixed) {
		baseline = routeMixedBaseline
	}
	if strings.HasPrefix(route, releasedPrefix) {
		baseline = releasedPrefix + baseline
	}
	return comparison{nameOperation(f.Name, route), nameOperation(f.Name, baseline)}
}

// nameRatio returns the name of a ratio in the report: the p50 latency that the given route adds, divided by the p50
// latency that its rival adds.
func (f framework) nameRatio(route, rival string) string {
	return nameOperation(f.Name, route) + ": added p50 / " + rival
}

// frameworkRounds keeps the longest experiment under ten minutes.
const frameworkRounds = 7

// measureFrameworks measures a route that writes through an ORM, with the database on the same machine.
func measureFrameworks(ctx context.Context, s *suite.Suite) error {
	redis, stopRedis, err := s.Postgres.StartRedis(ctx, "always")
	if err != nil {
		return err
	}
	defer stopRedis()
	versions, err := installVersions(ctx, s, "bench_frameworks")
	if err != nil {
		return err
	}
	idempot, err := findIdempot(s)
	if err != nil {
		return err
	}
	peers := peerSettings{routePeer: "redis://" + redis, routeIdempot: idempot}
	return runApps(ctx, s, versions, peers, func(ops, withReplays [][]*load.Op) error {
		err := compareFrameworks(ctx, s, "frameworks", backToBack.withRounds(frameworkRounds), withReplays)
		if err != nil {
			return err
		}
		return compareFrameworks(ctx, s, "frameworks", paced.withRounds(frameworkRounds), omitMixed(ops))
	})
}

// omitMixed returns the groups without their mixed traffic, which is measured only back to back.
func omitMixed(groups [][]*load.Op) (kept [][]*load.Op) {
	for _, group := range groups {
		isMixed := func(op *load.Op) bool { return strings.Contains(op.Name, routeMixed) }
		kept = append(kept, slices.DeleteFunc(slices.Clone(group), isMixed))
	}
	return kept
}

func compareFrameworks(ctx context.Context, s *suite.Suite, experiment string, p pace, ops [][]*load.Op) error {
	if err := p.measure(ctx, s, experiment, ops...); err != nil {
		return err
	}
	for _, f := range selectFrameworks(s) {
		for _, route := range listComparedRoutes() {
			p.recordAdded(s, experiment, f.compare(route))
		}
		for _, m := range allModes {
			if s.Result.Lookup(p.condition(experiment), f.compare(m.Route).operation) == nil {
				continue
			}
			for _, rival := range []string{m.Released(), m.Textbook(), routePeer, routeIdempot} {
				p.recordRatio(s, experiment, f.nameRatio(m.Route, rival), f.compare(m.Route), f.compare(rival))
			}
		}
	}
	return nil
}

// listComparedRoutes returns the routes whose added latency is recorded, which excludes the unguarded routes.
func listComparedRoutes() (routes []string) {
	for _, m := range allModes {
		routes = append(routes, m.Route, m.Released())
	}
	return append(routes, routeTransaction+floorSuffix, routeSeparate+floorSuffix,
		routeTransaction+textbookSuffix, routeSeparate+textbookSuffix, routePeer, routeIdempot, routeReplay)
}
