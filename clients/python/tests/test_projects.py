"""Runs the README's code examples with the real tools: Django's commands and test runner, pytest, django-tenants and Alembic."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from contextlib import ExitStack
from pathlib import Path

import psycopg
from support import admin, create_database, read_example, with_driver


class ProjectCase(unittest.TestCase):
    def setUp(self) -> None:
        stack = ExitStack()
        self.addCleanup(stack.close)
        self.url, self.folder = stack.enter_context(create_database()), Path(stack.enter_context(tempfile.TemporaryDirectory()))

    def write(self, name: str, text: str) -> None:
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        with (self.folder / name).open("a") as file:
            file.write(text)

    def run_module(self, command: str, status: int = 0, **variables: str) -> str:
        variables = {**os.environ, "DATABASE_URL": self.url, "DJANGO_SETTINGS_MODULE": "settings", **variables}
        arguments = [sys.executable, "-m", *command.split()]
        result = subprocess.run(arguments, cwd=self.folder, env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.assertEqual(result.returncode, status, result.stdout[-6000:])
        return result.stdout

    def fetch(self, statement: str) -> object:
        with psycopg.connect(self.url) as connection:
            return connection.execute(statement).fetchone()[0]

    def check_steps(self, up: str, back_one: str, back_all: str) -> str:
        """Applies and reverses two migrations: the first installs the guard's SQL, and the second upgrades it.

        Reversing the upgrade must keep the keys. Reversing the installation must remove the schema.
        Both migrations are then applied again, and that command's output is returned.
        """
        self.run_module(up)
        self.assertTrue(self.fetch("SELECT guard.once('jobs', '1')"))
        self.run_module(back_one)
        self.assertFalse(self.fetch("SELECT guard.once('jobs', '1')"))
        self.run_module(back_all)
        self.assertIsNone(self.fetch("SELECT to_regnamespace('guard')"))
        output = self.run_module(up)
        self.assertTrue(self.fetch("SELECT guard.once('jobs', '1')"))
        return output


class DjangoTest(ProjectCase):
    def setUp(self) -> None:
        super().setUp()
        shutil.copytree(Path(__file__).parent / "project", self.folder, dirs_exist_ok=True)
        self.write("settings.py", read_example("INSTALLED_APPS"))
        self.write("shop/views.py", read_example("class OrderView").replace("Guard()", "Guard(claim_timeout=120)"))
        self.write("tenants/migrations/0001_guard.py", read_example("InstallGuard"))

    def make_migrations(self) -> None:
        self.run_module("django makemigrations --skip-checks")

    def test_migrations_and_checks(self) -> None:
        upgrade = read_example("InstallGuard").replace("InstallGuard", "UpgradeGuard")
        self.write("tenants/migrations/0002_guard.py", upgrade + '    dependencies = [("tenants", "0001_guard")]\n')
        self.assertRegex(self.run_module("django check --database default"), "payonce.W001.*does not have the guard's SQL")
        output = self.check_steps(*(f"django migrate tenants {target}" for target in ("", "0001", "zero")))
        self.assertIn("payonce.W001", output)
        self.assertIn("no issues", self.run_module("django check --database default"))
        self.make_migrations()
        self.assertIn("tenants.0003_", self.run_module("django migrate tenants"))

    def test_runner_keeps_and_drops_the_database(self) -> None:
        self.make_migrations()
        for options in ("--keepdb", "--keepdb", "--no-input"):
            self.assertIn("Ran 9 tests", self.run_module("django test real_cases " + options))
        name = "test_" + str(self.fetch("SELECT current_database()"))
        self.assertEqual(admin.execute("SELECT FROM pg_database WHERE datname = %s", [name]).rowcount, 0)

    def test_pytest_without_migrations(self) -> None:
        self.write("conftest.py", read_example(".start()") + read_example("def real_guard"))
        self.assertRegex(self.run_module("pytest -q --no-migrations -p no:cacheprovider pytest_cases.py"), r"\n8 passed in")

    def test_sqlite(self) -> None:
        self.make_migrations()
        self.assertRegex(self.run_module("django check", VARIANT="sqlite"), "payonce.W001.*the database is sqlite")
        self.write("sqlite_cases.py", read_example(".start()"))
        self.assertRegex(self.run_module("django test sqlite_cases", VARIANT="sqlite"), "(?s)(?=.*no issues).*Ran 3 tests")

    def test_django_tenants(self) -> None:
        self.make_migrations()
        self.assertIn("Ran 3 tests", self.run_module("django test tenant_cases", VARIANT="tenants"))


class AlembicTest(ProjectCase):
    def setUp(self) -> None:
        super().setUp()
        self.write("alembic.ini", "[alembic]\nscript_location = changes\n")
        recipe = read_example("install_guard")
        self.write("changes/versions/1.py", recipe + "revision, down_revision = '1', None\n")
        self.write("changes/versions/2.py", recipe.replace("install_", "upgrade_") + "revision, down_revision = '2', '1'")
        self.write("changes/env.py", _ALEMBIC_ENV.replace("INCLUDE_NAME", read_example("include_name")))
        self.write("url", with_driver("psycopg", self.url))

    def test_upgrade_and_downgrade(self) -> None:
        self.check_steps("alembic upgrade head", "alembic downgrade 1", "alembic downgrade base")
        ordinary = "from alembic import op\nrevision, down_revision = '3', '2'\n"
        self.write("changes/versions/3.py", ordinary + "def upgrade(): op.execute('CREATE TABLE next ()')")
        self.run_module("alembic downgrade base")
        self.run_module("alembic upgrade head")  # one transaction, in which a changed search_path would last
        self.assertIsNotNone(self.fetch("SELECT to_regclass('public.next')"))

    def test_autogenerate_proposes_nothing(self) -> None:
        self.run_module("alembic upgrade head")
        self.assertIn("No new upgrade operations", self.run_module("alembic check"))
        self.assertIn("idempotency_keys", self.run_module("alembic check", status=255, UNFILTERED="1"))

    def test_printed_script(self) -> None:
        script = self.run_module("alembic upgrade head --sql")
        with psycopg.connect(self.url, autocommit=True) as connection:
            connection.execute(script)
        self.assertEqual(script.count("%"), 2 * self.run_module("payonce sql").count("%"))
        self.run_module("payonce check")

    def test_sqlite(self) -> None:
        (self.folder / "url").write_text("sqlite:///shop.db")
        for command in ("upgrade head", "downgrade base"):
            self.run_module("alembic " + command)


_ALEMBIC_ENV = """
import os
import sqlalchemy
from alembic import context

options, url = dict(include_schemas=True, target_metadata=sqlalchemy.MetaData(), INCLUDE_NAME), open("url").read()
if "UNFILTERED" in os.environ:
    del options["include_name"]
if context.is_offline_mode():
    context.configure(url=url, literal_binds=True, **options)
    context.run_migrations()
else:
    with sqlalchemy.create_engine(url).begin() as connection:
        context.configure(connection=connection, **options)
        context.run_migrations()
"""
