"""Keeps all access to other libraries' private members in one place. Each function explains why the public API is not enough."""

import inspect
from collections.abc import Callable
from functools import cache
from importlib import import_module
from types import SimpleNamespace
from typing import Any


def create_engine_connection(engine: Any) -> Any:
    """Opens a connection outside a SQLAlchemy engine's pool.

    It calls the private Pool._invoke_creator, so that the engine's creator function and do_connect hooks still apply.
    """
    return engine.pool._invoke_creator(SimpleNamespace(info={}, record_info={}))


def get_session_connections(session: Any) -> dict[Any, Any]:
    """Returns the connections that a SQLAlchemy session is using, from the private SessionTransaction._connections.

    The public API is not enough. Session.connection() would open a connection if there is none. Event listeners would miss a
    transaction that a test began outside the session.

    Each connection appears under two keys: itself and its engine. The value is a tuple: the connection, its transaction, whether the
    session commits that transaction, and whether the session closes the connection.
    """
    root = session.get_transaction()
    return root._connections if root else {}


def wrap_checkout(transaction: Any, wrapper: Callable[[Callable[[], Any]], Any] | None) -> None:
    """Passes a SQLAlchemy session transaction's private _connection_for_bind through wrapper. None removes the wrapper.

    Queries and flushes both get their connection there, and no event can repeat a checkout that has failed.
    """
    vars(transaction).pop("_connection_for_bind", None)
    if wrapper:
        connect = transaction._connection_for_bind
        transaction._connection_for_bind = lambda *args, **options: wrapper(lambda: connect(*args, **options))


def list_translations(translation: Any) -> list[tuple[str | None, str | None]]:
    """Returns the entries of a schema_translate_map, without the entry _none that SQLAlchemy adds on first use."""
    return [(name, target) for name, target in translation.items() if name != "_none"]


async def open_beside_pool(pool: Any) -> Any:
    """Opens a connection that an asyncpg or async psycopg pool does not count, with its settings and hooks.

    Both pools open connections only in a private method, and asyncpg's does not show its settings.
    """
    return await (pool._get_new_connection() if hasattr(pool, "acquire") else pool._connect())


def find_asyncpg_pool(connection: Any) -> Any:
    """Returns the pool of a pooled asyncpg connection, which only the private _holder._pool names."""
    return connection._holder._pool


def mark_asyncpg_transaction(connection: Any, is_open: bool) -> None:
    """Tells asyncpg whether the guard has a transaction open, by setting the private Connection._top_xact.

    The guard sends BEGIN as plain SQL, which asyncpg does not track. With this set, the handler's transaction() creates a savepoint.
    """
    connection._top_xact = connection.transaction() if is_open else None


@cache
def get_asyncpg_proxy_class() -> Any:
    """Returns asyncpg's private _ConnectionProxy class.

    The guard's connection proxy must inherit from this class to pass isinstance(x, asyncpg.Connection). Overriding __class__ is not enough,
    because asyncpg's check ignores it.
    """
    return import_module("asyncpg.connection")._ConnectionProxy


def swap_asyncpg_class(connection: Any, subclass: type) -> None:
    """Changes an open asyncpg connection's class. It has slots, so its methods cannot be wrapped one by one."""
    connection.__class__ = subclass


def bind_asyncpg_pool(pool: Any, loop: object) -> None:
    """Moves an asyncpg pool to the given event loop, by setting the private Pool._loop.

    A pool that was created at import time is bound to a loop that never runs.
    """
    pool._loop = loop


def list_django_blocks(connection: object) -> list[bool]:
    """Returns, for each open atomic block, whether a TestCase opened it.

    A TestCase's block will roll back, whereas a middleware's block will commit. Only the private atomic_blocks and Atomic._from_testcase
    show the difference.
    """
    return [getattr(block, "_from_testcase", False) for block in getattr(connection, "atomic_blocks", ())]


def unwrap_rest_request(request: Any) -> Any:
    """Returns the Django request inside a REST framework request (Request._request), or any other object unchanged.

    Middleware sees only the Django request.
    """
    return getattr(request, "_request", request)


def unwrap_api_view(method: Any) -> Any:
    """Returns the function behind a method that REST framework's @api_view made, or None. Only a closure holds it."""
    handler = inspect.unwrap(method.__func__)
    if getattr(handler, "__module__", "") != "rest_framework.decorators":
        return None
    return inspect.getclosurevars(handler).nonlocals.get("func")
