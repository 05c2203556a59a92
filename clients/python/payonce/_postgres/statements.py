"""Statements in the application's transaction, whichever library opened it."""

import inspect
import re
from collections.abc import Awaitable, Generator, Sequence
from datetime import timedelta
from functools import lru_cache
from typing import Any
from uuid import UUID

from .._core import switch
from .._core.contract import CONTRACT, get_statements
from .._core.threads import run_in_thread

Row = tuple[Any, ...]
Call = tuple[str, Row]
Name = str | int | UUID
EVENT_TTL = timedelta(days=1095)
"""The default lifetime of the keys of once and run. It outlasts every provider's redelivery."""
SEAL: str = CONTRACT["statements"]["seal"]
UNSEAL: str = CONTRACT["statements"]["unseal"]
# These statements fail unless a transaction is open, because PostgreSQL rejects a savepoint outside one. Without this check, the
# key could commit on its own, separately from the work that it guards.
_REQUIRE_TRANSACTION = ("SAVEPOINT payonce", "RELEASE payonce")
_TRANSACTION_END = re.compile(r"\s*(COMMIT|END|ABORT|ROLLBACK(?!(\s+\w+)?\s+TO\b))\b", re.IGNORECASE)
_NO_SNAPSHOT = re.compile(r"\s*(?:/\*[^*]*\*/\s*)?(?:SET|SHOW|LOCK|SAVEPOINT|RELEASE)\b[^;]*;?\s*", re.IGNORECASE)


class _PendingCheck:
    """The awaitable that the function once() returns.

    It is not a plain coroutine, because a coroutine is truthy, so a forgotten await would let every duplicate through.
    """

    def __init__(self, tx: Any, call: Call) -> None:
        self._tx, self._call = tx, call

    def __await__(self) -> Generator[Any, None, bool]:
        return _note_once(self._call, (yield from check(self._tx, *self._call).__await__()))

    def __bool__(self) -> bool:
        raise TypeError("await payonce.once(...), or use once_sync")


def once(
    tx: Any, scope: Name, key: Name, ttl: float | timedelta = EVENT_TTL, *, schema: str = "guard",
) -> Awaitable[bool]:
    """Returns True the first time a key is seen. Do the work in the same transaction.

    It covers only writes to this database. For work that calls another service, use Guard.run.
    tx is a psycopg or asyncpg connection, or a SQLAlchemy session or connection.
    """
    return _PendingCheck(tx, _build_once(scope, key, ttl, schema))


def once_sync(tx: Any, scope: Name, key: Name, ttl: float | timedelta = EVENT_TTL, *, schema: str = "guard") -> bool:
    """Like once, for synchronous psycopg, SQLAlchemy and Django connections."""
    call = _build_once(scope, key, ttl, schema)
    return _note_once(call, check_sync(tx, *call))


def _note_once(call: Call, is_first: bool) -> bool:
    if is_first and not switch.is_on:
        switch.note_claim(*call[1][:2])
    return is_first


def _build_once(scope: object, key: object, ttl: float | timedelta, schema: str) -> Call:
    """Builds the SQL call for once(). Scope and key become strings, because asyncpg rejects an integer or a UUID for a text parameter."""
    names = (str(name) if type(name) is int or isinstance(name, UUID) else name for name in (scope, key))
    return get_statements(schema)["once"], (*names, to_seconds(ttl))


def to_seconds(duration: float | timedelta) -> float:
    return duration.total_seconds() if isinstance(duration, timedelta) else float(duration)


@lru_cache(maxsize=256)
def to_placeholders(statement: str) -> str:
    return re.sub(r"\$\d+", "%s", statement)


@lru_cache(maxsize=256)
def _to_clause(statement: str) -> Any:
    from sqlalchemy import text

    return text(re.sub(r"\$(\d+)", r"(:p\1)", statement))


def refuse_transaction_end(statement: object) -> None:
    """Raises if a handler's raw SQL would end the transaction.

    SQLAlchemy or Django would not notice such a COMMIT, so the guard would get no chance to check that it still holds the key.
    """
    if isinstance(statement, str) and _TRANSACTION_END.match(statement):
        raise RuntimeError("a guarded handler must end its transaction through its data layer, not with an SQL statement")


def takes_snapshot(statement: object) -> bool:
    """Reports whether a statement takes a snapshot. Above READ COMMITTED, the first such statement fixes what its transaction can see."""
    return not (isinstance(statement, str) and _NO_SNAPSHOT.fullmatch(statement))


def unwrap_session(tx: Any) -> Any:
    """Returns the current session of SQLAlchemy's scoped_session or async_scoped_session."""
    return tx() if hasattr(tx, "session_factory") and callable(tx) else tx


async def check(tx: Any, statement: str, args: Sequence[object]) -> bool:
    if switch.is_on:
        return True
    tx = unwrap_session(tx)
    for probe in _REQUIRE_TRANSACTION:
        await fetch(tx, probe, ())
    return bool((await fetch(tx, statement, args))[0])


def check_sync(tx: Any, statement: str, args: Sequence[object]) -> bool:
    if switch.is_on:
        return True
    tx = unwrap_session(tx)
    if _is_async(tx):
        raise TypeError("this connection is asynchronous: await the function without _sync")
    for probe in _REQUIRE_TRANSACTION:
        fetch_sync(tx, probe, ())
    return bool(fetch_sync(tx, statement, args)[0])


async def fetch(tx: Any, statement: str, args: Sequence[object]) -> Row:
    """Runs a statement with $n parameters. Returns its row, or an empty tuple if the statement has no result."""
    if hasattr(tx, "fetchrow"):
        return _to_row(await tx.fetchrow(statement, *args))
    if hasattr(tx, "run_sync"):
        return _to_row(await tx.run_sync(fetch_sync, statement, args))
    if not _is_async(tx):
        return _to_row(await run_in_thread(fetch_sync, tx, statement, args))
    from psycopg.rows import tuple_row

    async with tx.cursor(row_factory=tuple_row) as cursor:
        # Unnamed statements are safe behind any PgBouncer.
        await cursor.execute(to_placeholders(statement) if args else statement, args or None, prepare=False)
        return _to_row(cursor.description and await cursor.fetchone())


def fetch_sync(tx: Any, statement: str, args: Sequence[object]) -> Row:
    if hasattr(tx, "cursor"):
        with tx.cursor() as cursor:
            cursor.execute(*((to_placeholders(statement), args) if args else (statement,)))
            return _to_row(cursor.description and cursor.fetchone())
    if not hasattr(tx, "scalar"):
        raise TypeError(f"expected a connection or session in a transaction, not {type(tx).__name__}")
    result = tx.execute(_to_clause(statement), {f"p{n}": arg for n, arg in enumerate(args, 1)})
    return _to_row(result.returns_rows and result.first())


def _is_async(tx: Any) -> bool:
    return hasattr(tx, "fetchrow") or inspect.iscoroutinefunction(getattr(tx, "execute", None))


def _to_row(row: Any) -> Row:
    return tuple(row.values() if isinstance(row, dict) else row or ())
