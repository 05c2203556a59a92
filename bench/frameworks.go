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
	// Peer names another idempotency library, if the app runs one for comparison.
	Peer string
	// app is the app's name in build.sh and in the --app flag.
	app    string
	hasJIT bool
	// HasTextbook means that the app has the textbook guard. All routes that need no payonce then run in a second
	// process, because payonce's SQLAlchemy listeners slow down every route of theirs.
	HasTextbook bool
}

var frameworks = []framework{
	{Name: "FastAPI with SQLAlchemy", app: "fastapi_sync", HasTextbook: true},
	{Name: "FastAPI with async SQLAlchemy", app: "fastapi_async", HasTextbook: true, Peer: "`asgi-idempotency-header`"},
	{Name: "Django", app: "django"},
	{Name: "Express with Prisma", app: "prisma", hasJIT: true, Peer: "`@node-idempotency/core`"},
	{Name: "Spring Boot with JPA", app: "spring", hasJIT: true},
	{Name: "Gin with GORM", app: "gorm"},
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
	// textbookSuffix ends the name of a route that has the textbook guard instead.
	textbookSuffix = "-textbook"
	// releasedPrefix is put before a route's name if the app runs on the packages of comparedRelease.
	releasedPrefix = "release "
)

// mode is a way to guard a route.
type mode struct {
	name, route string
	// textbook is the route that makes this mode's commits with the textbook guard.
	textbook string
}

var modes = []mode{
	{"in the safe checkout", routeCheckout, routeTransaction + textbookSuffix},
	{"with `transaction`", routeTransaction, routeTransaction + textbookSuffix},
	{"without `transaction`", routeSeparate, routeSeparate + textbookSuffix},
}

// compare pairs a route with its baseline, which is the unguarded route of the same app and version.
func (f framework) compare(route string) comparison {
	baseline := routeUnguarded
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
	return runApps(ctx, s, versions, "redis://"+redis, func(ops, withReplays [][]*load.Op) error {
		err := compareFrameworks(ctx, s, "frameworks", backToBack.withRounds(frameworkRounds), withReplays)
		if err != nil {
			return err
		}
		return compareFrameworks(ctx, s, "frameworks", paced.withRounds(frameworkRounds), ops)
	})
}

// compareFrameworks measures the operations, and records what each route adds and how that compares with its rivals.
func compareFrameworks(ctx context.Context, s *suite.Suite, experiment string, p pace, ops [][]*load.Op) error {
	if err := p.measure(ctx, s, experiment, ops...); err != nil {
		return err
	}
	for _, f := range selectFrameworks(s) {
		p.recordAdded(s, experiment, f.compare(routeReplay))
		for _, m := range modes {
			p.recordAdded(s, experiment, f.compare(m.route))
			for _, rival := range []string{releasedPrefix + m.route, m.textbook, routePeer} {
				p.recordAdded(s, experiment, f.compare(rival))
				p.recordRatio(s, experiment, f.nameRatio(m.route, rival), f.compare(m.route), f.compare(rival))
			}
		}
	}
	return nil
}
