"""Asks PostgreSQL what became of a transaction that the application may have committed without its session."""

import asyncio
from contextlib import closing, suppress
from typing import Any

from .._core.errors import log
from .._core.private import create_engine_connection, is_pg8000_idle
from .._postgres.deadline import FINISH_TIMEOUT


def has_ids(connection: Any) -> bool:
    dialect = connection.dialect
    return bool(dialect.name == "postgresql" and (dialect.server_version_info or ()) >= (13,))


def is_idle(connection: Any) -> bool:
    """Reports whether the driver of a SQLAlchemy connection knows that it has no transaction. It sends nothing."""
    with suppress(Exception):
        driver = connection.connection.driver_connection
        if info := getattr(driver, "info", None):  # psycopg and psycopg2
            return bool(info.transaction_status == 0)
        if hasattr(driver, "is_in_transaction"):  # asyncpg
            return not driver.is_in_transaction()
        return getattr(driver, "in_transaction", None) is False or is_pg8000_idle(driver)  # the first is SQLite's
    return False


def is_aborted(connection: Any) -> bool:
    """Reports whether psycopg or psycopg2 knows that a statement has aborted its transaction. It sends nothing."""
    with suppress(Exception):
        return bool(connection.connection.driver_connection.info.transaction_status == 3)
    return False


def read_id(connection: Any, assigns: bool) -> int | None:
    """Returns the ID of a SQLAlchemy connection's transaction. Call it where the application uses that connection.

    Without assigns, only a transaction that has written has an ID. The result is also None after an error.
    """
    if has_ids(connection) and connection.in_transaction():
        function = "pg_current_xact_id" if assigns else "pg_current_xact_id_if_assigned"
        # On a standby, either function would fail, and so abort the application's transaction.
        query = f"SELECT CASE WHEN NOT pg_catalog.pg_is_in_recovery() THEN pg_catalog.{function}()::text END"
        with suppress(Exception):
            return int(_fetch(connection.connection, query))
    return None


def roll_back_and_ask(connection: Any, transaction_id: int) -> bool:
    """Reports whether a transaction is known to have committed. Call it only as the connection rolls back.

    It rolls back first, because an aborted transaction answers no query.
    """
    with suppress(Exception):
        connection.connection.rollback()
        return _is_committed(connection.connection, transaction_id)
    return False


async def has_committed(engine: Any, transaction_id: int) -> bool:
    """Asks on a new connection, because the guard's database may be another server, and the engine's pool full."""
    from sqlalchemy.util import greenlet_spawn

    def ask() -> bool:
        with closing(create_engine_connection(engine)) as driver:
            return _is_committed(driver, transaction_id)

    try:
        asking = greenlet_spawn(ask) if engine.dialect.is_async else asyncio.to_thread(ask)
        return bool(await asyncio.wait_for(asking, FINISH_TIMEOUT))
    except Exception as error:
        log.error("could not learn whether middleware has committed a handler's writes: %r", error)
        return False


def _is_committed(driver: Any, transaction_id: int) -> bool:
    return bool(_fetch(driver, f"SELECT pg_catalog.pg_xact_status('{transaction_id}')") == "committed")


def _fetch(driver: Any, query: str) -> Any:
    with closing(driver.cursor()) as cursor:
        cursor.execute(query)
        return cursor.fetchone()[0]
