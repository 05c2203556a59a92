"""Helpers for the tests. Importing this module creates a database on the server of PAYONCE_TEST_DATABASE_URL."""

import asyncio
import atexit
import compileall
import logging
import os
import re
import shutil
import tempfile
import time
import unittest
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import payonce
import psycopg
from fastapi import FastAPI

LEASE = 1.5
_SERVER = os.environ["PAYONCE_TEST_DATABASE_URL"]


def _name_database(name: str) -> str:
    return re.sub(r"^(\w+://[^/?]*)[^?]*", rf"\1/{name}", _SERVER)


def _run_on_server(statement: str) -> None:
    with psycopg.connect(_SERVER, autocommit=True) as server:
        server.execute(statement)


def _compile_package() -> str:
    """Returns a folder with a compiled copy. Under PYTHONDONTWRITEBYTECODE, each program would compile its own."""
    folder = tempfile.mkdtemp(prefix="payonce-")
    atexit.register(shutil.rmtree, folder)
    compileall.compile_dir(shutil.copytree(Path(payonce.__file__).parent, Path(folder, "payonce")), quiet=1)
    return folder


DATABASE = "payonce_" + uuid.uuid4().hex
URL = os.environ["DATABASE_URL"] = _name_database(DATABASE)
_paths = (_compile_package(), os.environ.get("PYTHONPATH"))
os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, _paths))  # for the programs that tests start
logging.getLogger().addHandler(logging.NullHandler())
_run_on_server(f"CREATE DATABASE {DATABASE}")
atexit.register(_run_on_server, f"DROP DATABASE {DATABASE} WITH (FORCE)")
admin = psycopg.connect(URL, autocommit=True)
admin.execute(payonce.sql())
admin.execute("GRANT USAGE ON SCHEMA guard TO payonce_app")
admin.execute("CREATE TABLE IF NOT EXISTS writes (id serial PRIMARY KEY, key text)")


def with_driver(driver: str, url: str = URL) -> str:
    """Returns the URL as SQLAlchemy takes it."""
    return f"postgresql+{driver}:" + url.split(":", 1)[1].replace("sslmode=", "ssl=" if driver == "asyncpg" else "sslmode=")


def read_example(text: str) -> str:
    """Returns the first code block that contains the given text, from the README or docs/*.md."""
    folder = Path(__file__).parent.parent
    files = (folder / "README.md", *sorted(folder.glob("docs/*.md")))
    pages = "".join(page.read_text("utf-8") for page in files)
    blocks = re.findall(r"```\w+\n(.*?)```", pages, re.DOTALL)
    return next(block for block in blocks if text in block)


@contextmanager
def create_database(owner: str = "DEFAULT", prefix: str = "test_") -> Iterator[str]:
    """Yields the URL of an empty database. Dropping it fails if a connection remains."""
    name = prefix + uuid.uuid4().hex
    admin.execute(f"CREATE DATABASE {name} OWNER {owner}")
    try:
        yield _name_database(name)
    finally:
        admin.execute(f"DROP DATABASE {name}")


def count_writes(key: str) -> int:
    return admin.execute("SELECT count(*) FROM writes WHERE key = %s", [key]).fetchone()[0]


def count_keys(key: str) -> int:
    return admin.execute("SELECT count(*) FROM guard.idempotency_keys WHERE key = %s", [key]).fetchone()[0]


def is_free(key: str) -> bool:
    """Reports whether another request with this key would run now."""
    return admin.execute("SELECT outcome FROM guard.enter_request('shop', %s, 'POST /', sha256('{}'))", [key]).fetchone()[0] == "claimed"


def wait_until(condition: Callable[[], object]) -> None:
    end = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < end, "the condition never held"
        time.sleep(0.02)


def await_renewal(key: str, database: Any = admin) -> None:
    """Returns once a duplicate is refused, although the key's first lease of LEASE seconds has passed."""

    def is_held() -> bool:
        with database.transaction(force_rollback=True):
            return database.execute(
                """SELECT (guard.claim(scope, key, request_path, request_hash)).outcome FROM guard.idempotency_keys
                   WHERE key = %s AND locked_at + make_interval(secs => %s) < now()""",
                [key, LEASE],
            ).fetchone() == ("conflict",)

    time.sleep(LEASE)
    wait_until(is_held)


def pass_time(interval: str) -> None:
    """Makes every key older."""
    columns = ("locked_at", "lease_until", "created_at", "completed_at", "expires_at", "deadline", "due_at")
    changes = ", ".join(f"{column} = {column} - %(by)s::interval" for column in columns)
    admin.execute("UPDATE guard.idempotency_keys SET " + changes, {"by": interval})


def take_over(key: str) -> None:
    """Makes the key's row look as if a retry had taken it over after the lease."""
    admin.execute(
        """INSERT INTO guard.idempotency_keys AS k
               (scope, key, request_path, request_hash, fence, created_at, locked_at, lease_until, expires_at)
           VALUES ('shop', %s, 'POST /', sha256('{}'), 1, now(), now(), now() + '1 hour', now() + '1 day')
           ON CONFLICT (scope, key) DO UPDATE SET fence = k.fence + 1""",
        [key],
    )


@contextmanager
def create_role() -> Iterator[str]:
    """Yields a login role and drops it afterwards, to simulate rotated credentials.

    Changing only the password would not do, because the test's PostgreSQL may not check passwords.
    """
    role = "rotated_" + uuid.uuid4().hex
    admin.execute(f"CREATE ROLE {role} LOGIN PASSWORD '{role}' IN ROLE payonce_app")
    try:
        yield role
    finally:
        admin.execute("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = %s", [role])
        admin.execute(f"DROP OWNED BY {role}; DROP ROLE {role}")


def count_connections(role: str) -> int:
    return admin.execute("SELECT count(*) FROM pg_stat_activity WHERE usename = %s", [role]).fetchone()[0]


def summarize(status: int, is_replay: bool, body: bytes) -> str:
    """Returns the status, the problem code and whether the response is a replay, such as "201 replay"."""
    code = body.partition(b"problems.md#")[2].partition(b'"')[0].decode()
    return " ".join(filter(None, (str(status), code, "replay" if is_replay else "")))


class AppTest(unittest.IsolatedAsyncioTestCase):
    """Each test has its own app, guard and key."""

    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().set_debug(False)
        self.start()

    def start(self, url: Any = URL, **options: Any) -> None:
        options.setdefault("claim_timeout", 120)  # no request is retried, so none may time out on a busy machine
        self.key, self.app, self.guard = str(uuid.uuid4()), FastAPI(), payonce.Guard(url, **options)
        self.guard.attach(self.app)
        self.addAsyncCleanup(self.guard.close)

    def route(self, **options: Any) -> Any:
        return lambda handler: self.app.post("/", status_code=201)(self.guard.route(**{"scope": "shop", **options})(handler))

    async def start_app(self) -> None:
        """Runs the app's startup and shutdown."""
        events = [{"type": "lifespan.startup"}, {"type": "lifespan.shutdown"}]
        await self.app({"type": "lifespan"}, AsyncMock(side_effect=events), AsyncMock())

    async def post(self, key: str | None = None, body: bytes = b"{}", **given: str) -> str:
        sent, unread = [], [{"type": "http.request", "body": body}]

        async def receive() -> Any:
            return unread.pop() if unread else await asyncio.Event().wait()

        async def send(message: Any) -> None:
            sent.append(message)

        headers = [] if key == "" else [(b"idempotency-key", (key or self.key).encode())]
        headers += [(name.replace("_", "-").encode(), value.encode()) for name, value in given.items()]
        self.error = None
        try:
            await self.app({"type": "http", "method": "POST", "path": "/", "query_string": b"", "headers": headers}, receive, send)
        except Exception as error:  # Starlette re-raises an exception after sending its error response
            self.error = error
        self.headers = [(name.decode(), value.decode()) for name, value in sent[0]["headers"]]
        self.body = b"".join(message["body"] for message in sent[1:])
        return summarize(sent[0]["status"], (b"idempotency-replayed", b"true") in sent[0]["headers"], self.body)

    async def expect(self, *summaries: str, writes: int | None = None, **request: Any) -> None:
        self.assertEqual([await self.post(**request) for _ in summaries], list(summaries), repr(self.error))
        if writes is not None:
            self.assertEqual(count_writes(self.key), writes)

    def expire_lease(self) -> None:
        admin.execute("UPDATE guard.idempotency_keys SET lease_until = locked_at WHERE key = %s", [self.key])
