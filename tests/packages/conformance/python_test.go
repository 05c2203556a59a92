//go:build slow && unix

package conformance_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

func listPythonTargets() []*target {
	asyncpg := "DRIVER=asyncpg"
	targets := []*target{
		{name: "python-asyncpg", runtime: "python", short: true, environments: true, pooled: true, trips: promisedTrips, env: []string{asyncpg}},
		{
			name: "python-psycopg-sqlalchemy", runtime: "python", environments: true, trips: buildPsycopgTrips(1),
			env: []string{"SQLALCHEMY=sync"},
		},
		{name: "python-psycopg", runtime: "python", pooled: true, trips: buildPsycopgTrips(2)},
		{
			name: "python-asyncpg-sqlalchemy", runtime: "python", trips: promisedTrips,
			env: []string{asyncpg, "SQLALCHEMY=async"},
		},
	}
	for _, s := range targets {
		s.masksErrors, s.without, s.own = true, []string{"broken response"}, []scenario{{"FastAPI", true, checkFastAPI}}
	}
	return append(targets,
		&target{name: "fastapi-async", runtime: "python/fastapi-async", tutorial: true, environments: true, readsBeforeGuard: true},
		&target{name: "fastapi-sync", runtime: "python/fastapi-sync", tutorial: true, short: true, environments: true, readsBeforeGuard: true},
		&target{name: "fastapi0.115-async", runtime: "python/fastapi-async@fastapi-0.115", tutorial: true},
		&target{name: "django", runtime: "python/django", tutorial: true, environments: true},
		&target{name: "drf", runtime: "python/drf", tutorial: true, environments: true, readsBeforeGuard: true, env: []string{"API=drf"}},
	)
}

func checkFastAPI(t *testing.T, s *target) {
	r := newRequest("/charges", `"then":"mail"`)
	s.expect(t, r.withPath("/charges/"), "307")
	defer s.psp.pause(t, "mail-"+r.id)()
	s.expect(t, r, "201", "201 replay") // while the background task is still running
	s.psp.awaitCharge(t, "mail-"+r.id)
	require.Len(t, s.psp.charges("mail-"+r.id), 1)
	s.expect(t, newRequest("/session"), "500", "409 outcome_unknown")
}

func TestPythonLateCommits(t *testing.T) {
	t.Parallel()
	var targets []*target
	for _, name := range []string{"fastapi", "starlette", "django"} {
		env := []string{"FRAMEWORK=" + name}
		targets = append(targets, &target{name: name, runtime: "python/python-late", short: true, env: env})
	}
	runLateCommits(t, targets...)
}

// newPythonProject returns a project with a new virtual environment. It can import the third-party libraries that the
// tests need, but payonce is not installed yet.
func newPythonProject(t *testing.T) *project {
	venv, err := clientapps.FindPython(t.Context(), findRoot(t))
	require.NoError(t, err)
	p := newProject(t)
	p.env = append(p.env, "VENV="+venv)
	p.run(`"$CONDA/bin/python" -m venv --without-pip venv
		echo "$VENV"/lib/*/site-packages >"$(echo venv/lib/*/site-packages)/libraries.pth"
		printf '#!/bin/sh\nexec python -m pip "$@"\n' >venv/bin/pip; chmod +x venv/bin/pip`)
	return p
}

func (p *project) serve(script string) *target {
	app, err := clientapps.Start(p.t.Context(), p.shell(script), createLog(p.t))
	require.NoError(p.t, err)
	p.t.Cleanup(app.Kill)
	return &target{App: app}
}

func (p *project) countOrders() string {
	return p.run(`psql -XAtc 'SELECT count(*) FROM public.orders' "$DATABASE_URL"`)
}

// runPythonTests runs a command in the package's folder, as a contributor would. The tests create their own databases.
func runPythonTests(t *testing.T, command string) {
	venv, err := clientapps.FindPython(t.Context(), findRoot(t))
	require.NoError(t, err)
	p := newProject(t)
	p.env = append(p.env, "VENV="+venv, "PYTHONDONTWRITEBYTECODE=1", "PYTEST_ADDOPTS=-p no:cacheprovider",
		"PAYONCE_TEST_DATABASE_URL="+p.db.URL)
	p.run(`PATH=$VENV/bin:$PATH; cd "$ROOT/clients/python"; ` + command)
}

func TestPythonPackage(t *testing.T) {
	t.Parallel()
	runPythonTests(t, "pytest")
}
