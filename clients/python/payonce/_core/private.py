"""Every use of another library's private members, with the reason that no public one will do."""

from functools import cache
from importlib import import_module
from types import SimpleNamespace
from typing import Any


def create_engine_connection(engine: Any) -> Any:
    """Uses Pool._invoke_creator to open a connection as the engine would (with its creator and do_connect hooks), but outside its pool.
    """
    return engine.pool._invoke_creator(SimpleNamespace(info={}, record_info={}))


def get_session_connections(session: Any) -> dict[Any, Any]:
    """Uses SessionTransaction._connections, because Session.connection() would connect, and no event reports a test's transaction.

    The keys are connections and their engines. A value has the connection, its transaction, and whether the session commits and closes it.
    """
    root = session.get_transaction()
    return root._connections if root else {}


def mark_asyncpg_transaction(connection: Any, is_open: bool) -> None:
    """Sets Connection._top_xact, so that the handler's transaction() becomes a savepoint. asyncpg does not know of the guard's BEGIN."""
    connection._top_xact = connection.transaction() if is_open else None


@cache
def get_asyncpg_proxy_class() -> Any:
    """Returns asyncpg's _ConnectionProxy.

    A proxy must inherit from it to pass isinstance(x, asyncpg.Connection), which ignores __class__.
    """
    return import_module("asyncpg.connection")._ConnectionProxy


def bind_asyncpg_pool(pool: Any, loop: object) -> None:
    """Sets Pool._loop, because a pool that was created at import time is bound to a loop that never runs."""
    pool._loop = loop


def list_django_blocks(connection: object) -> list[bool]:
    """Returns, for each open atomic block, whether a TestCase opened it.

    It uses atomic_blocks and Atomic._from_testcase, because nothing public distinguishes a TestCase's block, which rolls back, from
    a middleware's, which commits.
    """
    return [getattr(block, "_from_testcase", False) for block in getattr(connection, "atomic_blocks", ())]


def unwrap_rest_request(request: Any) -> Any:
    """Returns the Django request inside a REST framework request (Request._request), or any other object unchanged.

    Middleware sees only the Django request.
    """
    return getattr(request, "_request", request)
