"""Detects a view that blocks itself: it holds a lock on one Django connection, and waits for that lock on another."""

from collections.abc import Callable
from contextlib import suppress
from typing import Any

from django.db import connections

from .._core.errors import log
from .._core.threads import drive, set_alarm
from .._postgres.database import Database
from .._postgres.deadline import Deadline

_INTERVAL = 2.0
_CANCEL_BLOCKED = (
    "SELECT pg_catalog.count(pg_catalog.pg_cancel_backend(pid)) FROM pg_catalog.unnest($1::int[]) AS pid"
    " WHERE $2::int = ANY (pg_catalog.pg_blocking_pids(pid))"
)


def watch_own_waits(database: Database, own: Any) -> Callable[[], None]:
    """Cancels a query that a view runs on a second connection, if the view's own transaction holds a lock that the query needs.

    The query would wait forever, because PostgreSQL does not see this as a deadlock.
    Call this in the view's thread, and call the returned function when the transaction ends.
    """
    others = [other for other in connections.all() if other is not own and other.vendor == "postgresql"]
    is_over = False
    cancel_alarm: Callable[[], bool]

    def check() -> None:
        nonlocal cancel_alarm
        with suppress(Exception):  # a connection may close at any time, and the next check tries again
            pids = [other.connection.info.backend_pid for other in others if other.connection]
            call = (_CANCEL_BLOCKED, (pids, own.connection.info.backend_pid))
            if pids and not is_over and drive(database.commit(call, Deadline(_INTERVAL)))[0]:
                log.error("a view waited for its own transaction on another database connection, so the guard cancelled that statement")
        if not is_over:
            cancel_alarm = set_alarm(_INTERVAL, check)

    def stop() -> None:
        nonlocal is_over
        is_over = True
        cancel_alarm()

    cancel_alarm = set_alarm(_INTERVAL, check)
    return stop
