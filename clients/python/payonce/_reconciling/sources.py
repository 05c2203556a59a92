"""Opens the reconciler's transactions in the application's data layer."""

import inspect
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from importlib import import_module
from typing import Any

from .._core.threads import enter, is_in_loop
from .._postgres.statements import unwrap_session
from .._transactions.schema import describe_translation

_KINDS = "an engine, a session, a sessionmaker, a pool, Django's connection, or a function such as Session.begin"


async def resolve(result: Any) -> Any:
    """Returns the result of one of the application's functions, and awaits it if needed."""
    if not inspect.isawaitable(result):
        return result
    if not is_in_loop():
        getattr(result, "close", int)()
        raise TypeError("a method with _sync cannot await an asynchronous function")
    return await result


def _require_kind(is_async: bool) -> None:
    if is_async != is_in_loop():
        raise TypeError("a synchronous database needs the method with _sync, and an asynchronous one that without")


@asynccontextmanager
async def begin(database: Any, may_nest: bool = False) -> AsyncIterator[Any]:
    """Yields a session or connection in a transaction, which commits unless the block raises."""
    database = unwrap_session(database)
    if hasattr(database, "get_bind"):  # a SQLAlchemy session
        _require_kind(inspect.iscoroutinefunction(database.commit))
        try:
            yield database
            await resolve(database.commit())
        except BaseException:
            await resolve(database.rollback())
            raise
    elif hasattr(database, "in_atomic_block"):
        _require_kind(False)
        with import_module("django.db.transaction").atomic(database.alias, durable=not may_nest):
            yield database
    elif hasattr(database, "acquire") or hasattr(database, "getconn"):
        _require_kind(inspect.iscoroutinefunction(database.close))
        lent = database.acquire() if hasattr(database, "acquire") else database.connection()
        async with enter(lent) as connection, enter(connection.transaction()):
            yield connection
    else:
        function = getattr(database, "begin", database)
        if hasattr(database, "commit") or not callable(function):
            raise TypeError(f"database must be {_KINDS}, not {type(database).__name__}")
        if hasattr(manager := function(), "scalar"):
            raise TypeError("the function given as database must commit on exit, as Session.begin and engine.begin do")
        _require_kind(hasattr(manager, "__aenter__"))
        async with enter(manager) as tx:
            yield tx


async def read_translation(tx: Any) -> str:
    """Returns what a claim in this transaction would append to the name of its schema."""

    def read(plain: Any) -> str:
        return describe_translation(plain, plain.connection() if hasattr(plain, "get_bind") else plain)

    return str(await tx.run_sync(read)) if hasattr(tx, "run_sync") else read(tx)
