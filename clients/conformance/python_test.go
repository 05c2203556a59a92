//go:build slow && unix

package conformance_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func listPythonTargets() []*target {
	asyncpg := "DRIVER=asyncpg"
	targets := []*target{
		{name: "python-asyncpg", runtime: "python", pooled: true, env: []string{asyncpg}},
		{name: "python-psycopg-sqlalchemy", runtime: "python", env: []string{"SQLALCHEMY=sync"}},
		{name: "python-asyncpg-legacy", runtime: "python", legacy: true, env: []string{asyncpg, "SQLALCHEMY=async"}},
		{name: "debian-psycopg", runtime: "debian-python", pooled: true},
		{name: "debian-asyncpg-sqlalchemy", runtime: "debian-python", env: []string{asyncpg, "SQLALCHEMY=async"}},
		{name: "debian-psycopg-legacy", runtime: "debian-python", legacy: true},
	}
	for _, s := range targets {
		s.masksErrors, s.without, s.own = true, []string{"broken response"}, []scenario{{"FastAPI", true, checkFastAPI}}
	}
	return targets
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

func TestInstallPython(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.run(`"$CONDA/bin/python" -m venv --system-site-packages --without-pip venv
		printf '#!/bin/sh\nexec python -m pip "$@"\n' >venv/bin/pip; chmod +x venv/bin/pip`)
	p.followReadme("python", "main.py", p.readBlock("docs/middleware.md", "transaction=True"), "exec python -m uvicorn main:app")
	p.run(`"$CONDA/bin/uv" pip install --python venv --target uv --no-cache --no-index --no-deps --no-build-isolation \
		"payonce @ git+file://$ORIGIN#subdirectory=clients/python"`)
	p.checkScript("PYTHONPATH=uv /usr/bin/python3 -m payonce")
	p.run(`pip wheel --no-deps "$ROOT/clients/python"; pip install --no-deps --force-reinstall payonce-*.whl
		test -f venv/lib/*/site-packages/payonce/py.typed
		python -B -m unittest discover "$ROOT/clients/python/tests"
		PYTHONPATH=uv /usr/bin/python3 -B -m unittest discover "$ROOT/clients/python/tests"`)

	p.write("alembic.ini", "[alembic]\nscript_location = changes\n")
	p.write("changes/versions/1.py", p.readBlock("docs/sql.md", "# Alembic")+"revision, down_revision = '1', None\n")
	p.write("changes/env.py", `import os, sqlalchemy
from alembic import context
with sqlalchemy.create_engine("postgresql+psycopg:" + os.environ["DATABASE_URL"].split(":", 1)[1]).begin() as conn:
    context.configure(connection=conn)
    context.run_migrations()`)
	p.checkRecipe("python -m alembic upgrade head")

	p.write("store/migrations/__init__.py", "")
	p.write("store/migrations/0001_guard.py", p.readBlock("docs/sql.md", "# Django"))
	p.write("settings.py", `import os, psycopg
options = psycopg.conninfo.conninfo_to_dict(os.environ["DATABASE_URL"])
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}}
INSTALLED_APPS = ["store"]`)
	p.checkRecipe(`export DJANGO_SETTINGS_MODULE=settings; python -m django migrate; python -c '
import payonce
from django.db import connection, transaction
with transaction.atomic():
    assert [payonce.once_sync(connection, "jobs", "1") for _ in "ab"] == [True, False]'`)
}
