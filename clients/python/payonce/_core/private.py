"""Every use of another library's private members, with the reason that no public one will do."""

from functools import cache
from importlib import import_module
from types import SimpleNamespace
from typing import Any


def create_engine_connection(engine: Any) -> Any:
    """Pool._invoke_creator: only a new connection shows what a creator or do_connect chooses, and it must take no place in the pool."""
    return engine.pool._invoke_creator(SimpleNamespace(info={}, record_info={}))


def get_session_connections(session: Any) -> dict[Any, Any]:
    """SessionTransaction._connections: Session.connection() would connect, and no event reports a test's transaction.

    The keys are connections and their engines. A value has the connection, its transaction, and whether the session commits and closes it.
    """
    root = session.get_transaction()
    return root._connections if root else {}


def mark_asyncpg_transaction(connection: Any, is_open: bool) -> None:
    """Connection._top_xact: makes the handler's transaction() a savepoint, although BEGIN was sent together with the seal."""
    connection._top_xact = connection.transaction() if is_open else None


@cache
def get_asyncpg_proxy_class() -> Any:
    """_ConnectionProxy: isinstance(x, asyncpg.Connection) ignores __class__, and accepts only this base."""
    return import_module("asyncpg.connection")._ConnectionProxy


def bind_asyncpg_pool(pool: Any, loop: object) -> None:
    """Pool._loop: a pool that was made at import time is bound to a loop that never runs."""
    pool._loop = loop


def list_django_blocks(connection: object) -> list[bool]:
    """atomic_blocks and Atomic._from_testcase: nothing else tells the block of a TestCase from that of a middleware, which commits.

    Each entry reports whether an open block is a TestCase's.
    """
    return [getattr(block, "_from_testcase", False) for block in getattr(connection, "atomic_blocks", ())]


def unwrap_rest_request(request: Any) -> Any:
    """Request._request: middleware sees only Django's request, which REST framework keeps there. Other objects pass through."""
    return getattr(request, "_request", request)
