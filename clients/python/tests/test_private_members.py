"""If a library renames a private member, the guard says so before any handler runs, or works without that member."""

import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from importlib.metadata import version
from importlib.util import find_spec
from pathlib import Path

import support  # noqa: F401 (it creates the database)
from payonce._core import private

sys.path.append(str(Path(sys.prefix, "extra")))
DISTRIBUTIONS = {"rest_framework": "djangorestframework", "ninja": "django-ninja"}
# Each case has the prefix of the modules to change, the member, and a scenario of renamed_app.py.
NEEDED = [
    *(("sqlalchemy", member, "fastapi") for member in (
        "_invoke_creator", "await_only", "greenlet_spawn", "_connections", "_connection_for_bind", "dispatch", "_none",
    )),
    *(("fastapi", member, "fastapi") for member in ("dependant", "body_field", "call", "dependencies")),
    *(("starlette", member, "fastapi") for member in ("build_middleware_stack", "middleware_stack", "user_middleware")),
    *(("asyncpg", member, "asyncpg-own") for member in ("_top_xact", "_ConnectionProxy")),
    *(("asyncpg.pool", member, "asyncpg-pool") for member in ("_holder", "_pool", "_get_new_connection")),
    ("asyncpg.pool", "_loop", "asyncpg-supplied"),
    ("rest_framework", "_request", "django-rest"),
    ("ninja", "view_func", "django-ninja"),
]
OPTIONAL = [
    ("django", "atomic_blocks", "django"), ("django", "_from_testcase", "django"),
    ("rest_framework.decorators", "func", "django-rest"), ("asyncpg.pool", "PoolConnectionProxy", "asyncpg-own"),
    ("psycopg_pool", "_pool", "fastapi-pool"),
    *(("psycopg.", member, "django") for member in ("_prepared", "_prepared_idx", "_names", "_counts")),
    ("psycopg.", "error_from_result", "django"),
]


def run_app(case: tuple[str, str, str]) -> subprocess.CompletedProcess[str]:
    program = Path(__file__).with_name("renamed_app.py")
    return subprocess.run([sys.executable, program, *case], capture_output=True, text=True)


@unittest.skipUnless(find_spec("django"), "it needs every supported library")
class PrivateMemberTest(unittest.TestCase):
    def run_apps(self, cases: list[tuple[str, str, str]]) -> list[subprocess.CompletedProcess[str]]:
        with ThreadPoolExecutor(2) as executor:
            return list(executor.map(run_app, cases))

    def test_missing_member_is_named_before_the_handler_runs(self) -> None:
        for (prefix, member, _), app in zip(NEEDED, self.run_apps(NEEDED), strict=True):
            with self.subTest(member):
                library = prefix.partition(".")[0]
                self.assertEqual(set(app.stdout.split()), {"renamed"}, app.stderr)
                installed = version(DISTRIBUTIONS.get(library, library))
                self.assertIn(f"cannot use {library} {installed}, because it lacks {member} ", app.stderr)

    def test_other_members_are_not_needed(self) -> None:
        for case, app in zip(OPTIONAL, self.run_apps(OPTIONAL), strict=True):
            with self.subTest(case):
                self.assertEqual(app.stdout.replace("renamed\n", ""), "charged\npaid once\n", app.stderr)
                self.assertIn("renamed", app.stdout)

    def test_each_needed_member_has_a_case(self) -> None:
        needed = [name for places in private._NEEDS.values() for names in places.values() for name in names.split()]
        self.assertCountEqual(needed, [member for _, member, _ in NEEDED])
