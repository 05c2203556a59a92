//go:build slow && unix

package conformance_test

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func listPythonTargets() []*target {
	asyncpg := "DRIVER=asyncpg"
	targets := []*target{
		{name: "python-asyncpg", runtime: "python", pooled: true, trips: promisedTrips, env: []string{asyncpg}},
		{name: "python-psycopg-sqlalchemy", runtime: "python", trips: promisedTrips, env: []string{"SQLALCHEMY=sync"}},
		{name: "python-asyncpg-legacy", runtime: "python", legacy: true, env: []string{asyncpg, "SQLALCHEMY=async"}},
		{name: "debian-psycopg", runtime: "debian-python", pooled: true, trips: promisedTrips},
		{name: "debian-asyncpg-sqlalchemy", runtime: "debian-python", trips: promisedTrips, env: []string{asyncpg, "SQLALCHEMY=async"}},
		{name: "debian-psycopg-legacy", runtime: "debian-python", legacy: true},
	}
	for _, s := range targets {
		s.masksErrors, s.without, s.own = true, []string{"broken response"}, []scenario{{"FastAPI", true, checkFastAPI}}
	}
	return append(targets,
		&target{name: "fastapi-async", runtime: "python/fastapi-async", tutorial: true},
		&target{name: "fastapi-sync", runtime: "python/fastapi-sync", tutorial: true},
		&target{name: "fastapi0.115-async", runtime: "python/fastapi-async@fastapi-0.115", tutorial: true},
		&target{name: "fastapi0.92-sync", runtime: "debian-python/fastapi-sync", tutorial: true},
		&target{name: "django", runtime: "python/django", tutorial: true},
		&target{name: "drf", runtime: "python/drf", tutorial: true, env: []string{"API=drf"}},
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

// The conformance targets count round trips with SQLAlchemy and through PgBouncer. These are the remaining cases.
func TestPythonRoundTrips(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t)
	asyncpg := []string{"DRIVER=asyncpg"}
	for _, s := range []*target{
		{name: "psycopg", runtime: "python", trips: promisedTrips},
		{name: "asyncpg", runtime: "python", trips: promisedTrips, env: asyncpg},
		// Before 0.30, asyncpg parses an unnamed statement in a round trip of its own.
		{name: "debian-asyncpg-pooled", runtime: "debian-python", pooled: true, trips: &tripBudget{newKey: 4, replay: 2, transaction: 3}, env: asyncpg},
	} {
		t.Run(s.name, func(t *testing.T) {
			s.setUp(t, server, func(runtime string) []string {
				command, err := clientapps.Build(t.Context(), findRoot(t), t.TempDir(), runtime)
				require.NoError(t, err)
				return command
			})
			checkRoundTrips(t, s)
			if s.pooled {
				checkParallel(t, s)
			}
		})
	}
}

func TestPythonPackage(t *testing.T) {
	t.Parallel()
	p := newPythonProject(t)
	p.env = append(p.env, "PYTHONPATH="+findRoot(t)+"/clients/python", "PYTHONDONTWRITEBYTECODE=1")
	p.run(`python -m payonce install; cd "$ROOT/clients/python/tests"
		python -m unittest test_*.py django_cases.py
		PYTHONPATH=$PYTHONPATH:$VENV/fastapi-0.115 python -m unittest test_api.py test_sessions.py
		/usr/bin/python3 -m unittest test_*.py`)
}

// A program for the released package runs on that package and then on today's, with today's SQL and the same keys.
func TestReleasedPython(t *testing.T) {
	t.Parallel()
	p := newPythonProject(t)
	p.run(`PYTHONPATH=$ROOT/clients/python python -B -m payonce install
		psql -c 'CREATE TABLE public.orders (id text)' "$DATABASE_URL"
		git -C "$ROOT" archive --prefix=released/ 4e63e1b:clients/python | tar -x`)
	var earlier []request
	for _, source := range []string{"released", "$ROOT/clients/python"} {
		s := p.serve(`PYTHONPATH=` + source + `:$ROOT/clients/conformance/released/python exec python -B -m uvicorn main:app`)
		for _, r := range earlier {
			require.Equal(t, r.id, s.expect(t, r, "201 replay").header.Get("X-Receipt"))
		}
		for _, path := range []string{"/options", "/transaction", "/pool", "/session", "/earlier/hold"} {
			r := newRequest(path)
			require.Equal(t, s.expect(t, r, "201").body, s.expect(t, r, "201 replay").body)
			earlier = append(earlier, r)
		}
		s.expect(t, newRequest("/release"), "503", "503")
		s.Kill()
		require.Equal(t, strconv.Itoa(len(earlier)), p.countOrders())
	}
}
