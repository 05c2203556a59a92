"""Tracks the keys that this process has claimed since payonce.testing was imported.

Unless a database is known to be a test database, payonce.testing.reset deletes only the tracked keys, so that real keys survive.
"""

import asyncio
import atexit
import itertools
import json
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from time import monotonic
from typing import Any

from .._core.errors import log
from .._core.threads import drive
from .._postgres.database import Database

_started_at, _numbers = monotonic(), itertools.count(1)
# Tracking can start in production by accident, if an application imports all of its modules, including its tests.
# maxlen keeps the list from growing forever in that case.
_claims: deque[tuple[int, object, object]] = deque(maxlen=100_000)
_deleted_until: dict[tuple[Database, str], int] = {}  # keyed by the Database and the database's name


def note_claim(scope: object, key: object) -> None:
    _claims.append((next(_numbers), scope, key))


async def delete_own_keys(database: Database, name: str) -> None:
    if not any(name == known for _, known in _deleted_until):
        log.warning(
            "the database %r may not be the test's, so reset deletes only the keys that this process has claimed;"
            " to delete all of its keys, pass its name as database=", name,
        )
    last = _deleted_until.setdefault((database, name), 0)
    claims = [claim for claim in _claims.copy() if claim[0] > last]
    names = json.dumps([claim[1:] for claim in claims]).encode().hex()
    # A test may have claimed a key in another database, and _claims does not say in which. This database may hold a real key of the same
    # name. To protect such a key, delete only rows that were created after tracking began.
    await database.delete_keys(
        f"created_at >= pg_catalog.clock_timestamp() - interval '{abs(monotonic() - _started_at):f} s' AND (scope, key) IN (SELECT"
        f" own ->> 0, own ->> 1 FROM pg_catalog.jsonb_array_elements(pg_catalog.convert_from('\\x{names}', 'UTF8')::jsonb) AS own)"
    )
    _deleted_until[database, name] = max((claim[0] for claim in claims), default=last)


class _InlineExecutor(ThreadPoolExecutor):
    """Runs work directly in the calling thread, for the cleanup at exit.

    The cleanup connects to PostgreSQL, and asyncio resolves the host name in an executor. Its default executor rejects new work once
    Python has begun to exit.
    """

    def submit(self, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        result: Future[Any] = Future()
        result.set_result(function(*args, **kwargs))
        return result


async def _delete_if_unchanged(database: Database, name: str) -> None:
    if await database.read_name() == name:
        await delete_own_keys(database, name)


@atexit.register
def _delete_at_exit() -> None:
    """Deletes the keys that were claimed after the last reset. The next test run would take them for real keys and keep them."""
    for (database, name), last in list(_deleted_until.items()):
        if not _claims or _claims[-1][0] == last:
            continue
        loop = asyncio.new_event_loop()
        loop.set_default_executor(_InlineExecutor())
        try:
            if database.supplied:
                raise RuntimeError("the guard's pool has ended, so await reset_async after the last test")
            (drive if database.can_lend() else loop.run_until_complete)(_delete_if_unchanged(database, name))
        except Exception as error:
            log.warning("could not delete the last test's keys from the database %r: %s", name, error)
        finally:
            loop.close()
