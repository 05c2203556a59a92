"""Gives access to the driver's connection behind a SQLAlchemy engine or connection."""

import functools
from collections.abc import Callable
from contextlib import nullcontext, suppress
from typing import Any

from sqlalchemy import event, util
from sqlalchemy.pool import QueuePool

from .._core.errors import BusyError, SetupError
from .._core.private import create_engine_connection, is_from_psycopg_pool, require_members
from .._core.threads import Work, drive, is_in_loop, run_in_loop, run_in_thread, start_thread
from .connect import Connector, check_direct, connect_with, read_parameters
from .database import Database
from .deadline import Deadline
from .drivers import DRIVERS, Asyncpg, Link, open_link
from .statements import Call, Row


async def run_sync[T](is_async: bool, work: Callable[[], T]) -> T:
    """Runs code that uses SQLAlchemy's synchronous API."""
    return await (run_in_loop(util.greenlet_spawn(work)) if is_async else run_in_thread(work))


def wait[T](is_async: bool, work: Work[T]) -> T:
    """Runs a coroutine from within run_sync."""
    return util.await_only(work) if is_async else drive(work)


def find_link(connection: Any) -> Link | None:
    """Returns the driver's connection as a Link, or None if the driver is unknown."""
    pooled = connection.connection
    if "payonce" not in pooled.info:  # SQLAlchemy clears this when it reconnects
        pooled.info["payonce"] = open_link(pooled.driver_connection)
    link: Link | None = pooled.info["payonce"]
    return link


async def commit_on(connection: Any, link: Link, call: Call, deadline: Deadline, role: str | None = None) -> Row:
    """Commits a call directly on the driver, bypassing SQLAlchemy.

    SQLAlchemy does not see the call's errors, so this function invalidates the connection if it breaks.
    """
    try:
        return await link.commit(call, deadline, role)
    finally:
        if link.is_broken:
            await run_sync(connection.dialect.is_async, connection.invalidate)


async def commit_in_pool(engine: Any, call: Call, deadline: Deadline, role: str | None) -> Row:
    """Commits a call on a connection from the engine's pool. The wait for it has the pool's own timeout."""
    is_async = engine.dialect.is_async

    def commit() -> Row:
        remaining = deadline.get_remaining()
        with deadline.forbid_repeat():
            connection = engine.connect()
        with connection:
            deadline.set_remaining(remaining)
            if not ((link := find_link(connection)) and link.is_idle()):
                raise BusyError("the engine's connection is already in a transaction")
            return wait(is_async, commit_on(connection, link, call, deadline, role))

    return await run_sync(is_async, commit)


async def commit_on_idle(engine: Any, call: Call, deadline: Deadline, role: str | None) -> Row:
    """Like commit_in_pool, if the pool has an idle connection. Other kinds of pool might hand out the handler's."""
    if not (isinstance(engine.pool, QueuePool) and engine.pool.checkedin()):
        raise BusyError("the engine has no idle connection")
    return await commit_in_pool(engine, call, deadline, role)


def get_siblings(engine: Any) -> dict[Database, Database]:
    """Returns the engine's map from a guard's Database to its sibling: a Database that connects with this engine's settings.

    The map is stored on the engine's dialect, so that the copies made by engine.execution_options() share it.
    """
    siblings: dict[Database, Database] = vars(engine.dialect).setdefault("_payonce", {})
    return siblings


def find_sibling(engine: Any, given: Database) -> Database:
    """Returns a Database that connects to the same database as the engine.

    This may differ from the database that the guard was given, for example if each tenant or test has its own.
    """
    if engine.dialect.driver not in DRIVERS:
        return given
    siblings = get_siblings(engine)
    return siblings.get(given) or siblings.setdefault(given, given.add_sibling(build_engine_connector(engine)))


def close_siblings(engine: Any) -> None:
    for database in list(get_siblings(engine).values()):
        database.close()


def build_engine_connector(engine: Any) -> Connector:
    """Returns a Connector that uses the engine's current settings, such as a rotated password."""
    require_members("engine")
    if engine.dialect.driver not in DRIVERS:
        raise _refuse_engine(engine)
    return Connector(functools.partial(_connect_like, engine), not engine.dialect.is_async)


def _refuse_engine(engine: Any) -> SetupError:
    """The engine's URL alone would lack its TLS settings, so the guard does not fall back to it."""
    return SetupError(
        f"the guard cannot copy the connections of this {engine.dialect.driver} engine, with their TLS settings;"
        " give Guard a URL instead, with sslmode=verify-full and sslrootcert if you use TLS"
    )


def watch_outer_pool(engine: Any) -> None:
    """Learns how to connect from the connections that an engine takes from a psycopg pool, through its creator.

    Calling that creator could wait for a connection that a handler holds.
    """

    def note(adapter: Any, record: Any) -> None:
        if is_from_psycopg_pool(raw := getattr(adapter, "driver_connection", adapter)):
            state["_payonce_last_connection"] = (read_parameters(raw), raw.prepare_threshold is not None)

    state = vars(engine.dialect)
    if engine.dialect.driver == "psycopg":
        event.listen(getattr(engine, "sync_engine", engine), "connect", note)


async def _connect_like(engine: Any) -> Link:
    dialect = engine.dialect
    if last := vars(dialect).get("_payonce_last_connection"):
        with suppress(Exception):  # those credentials may have expired
            return await connect_with(*last)
    adapter = await run_sync(dialect.is_async, lambda: create_engine_connection(engine))
    raw = getattr(adapter, "driver_connection", None) if dialect.is_async else adapter
    if raw and dialect.driver == "asyncpg":
        await check_direct(link := Asyncpg(raw))
        return link
    try:
        if raw is None:
            raise _refuse_engine(engine)
        parameters, is_lent = read_parameters(raw), is_from_psycopg_pool(raw)
    finally:
        await run_sync(dialect.is_async, adapter.close)
    try:
        return await connect_with(parameters, getattr(raw, "prepare_threshold", 0) is not None)
    except Exception as error:
        if is_lent:  # keeping such a connection would shrink the application's pool
            raise
        kept = await _open_engine_link(engine)
        kept.copy_error = error
        return kept


async def _open_engine_link(engine: Any) -> Link:
    """Keeps a connection of the engine's own driver, for when its parameters do not open another one.

    They may name a socket that serves one connection, or have options that asyncpg does not know.
    """

    def connect() -> Any:
        adapter = create_engine_connection(engine)
        try:
            adapter.commit()  # the engine's creator may have run statements
            adapter.autocommit = True
        except BaseException:
            adapter.close()
            raise
        return adapter.driver_connection if engine.dialect.is_async else adapter

    def close_when_free() -> None:
        with getattr(raw, "lock", nullcontext()):  # psycopg2 takes its lock itself
            raw.close()

    link = open_link(raw := await run_sync(engine.dialect.is_async, connect))
    assert link
    if link.is_blocking and is_in_loop():  # after a cancellation, a worker thread may still be using the connection
        vars(link)["close"] = lambda: start_thread(close_when_free)
    return link
