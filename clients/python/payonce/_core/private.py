"""Keeps all access to other libraries' private members in one place.

Each function explains why the public API is not enough. A member that the guard cannot do without is in _NEEDS.
"""

import inspect
import sys
from collections.abc import Callable, Iterator
from functools import cache
from importlib import import_module
from types import ModuleType, SimpleNamespace
from typing import Any, NamedTuple

from .errors import SetupError

# For each feature, the private or undocumented members that it uses, by MODULE:CLASS. The class may be left out.
_NEEDS = {
    "engine": {"sqlalchemy.pool:Pool": "_invoke_creator", "sqlalchemy.util:": "await_only greenlet_spawn"},
    "session": {
        "sqlalchemy.orm:SessionTransaction": "_connections _connection_for_bind", "sqlalchemy.orm:Session": "dispatch",
    },
    "default schema": {"sqlalchemy.sql.compiler:IdentifierPreparer": "_none"},
    "asyncpg transaction": {"asyncpg.connection:Connection": "_top_xact", "asyncpg.connection:": "_ConnectionProxy"},
    "asyncpg renewal": {
        "asyncpg.pool:PoolConnectionProxy": "_holder", "asyncpg.pool:PoolConnectionHolder": "_pool",
        "asyncpg.pool:Pool": "_get_new_connection",
    },
    "asyncpg pool": {"asyncpg.pool:Pool": "_loop"},
    "starlette": {"starlette.applications:Starlette": "build_middleware_stack middleware_stack user_middleware"},
    "fastapi": {"fastapi.routing:": "dependant body_field", "fastapi.dependencies.models:": "call dependencies"},
    "rest framework": {"rest_framework.request:Request": "_request"},
    "ninja": {"ninja.operation:Operation": "view_func"},
}


@cache
def require_members(feature: str) -> None:
    """Raises SetupError if a library lacks a member that the feature uses. Call it before the first handler runs."""
    for place, names in _NEEDS[feature].items():
        path, _, kind = place.partition(":")
        module, library = import_module(path), import_module(path.partition(".")[0])
        owner = getattr(module, kind, None) if kind else module
        for name in names.split():
            if not (hasattr(owner, name) or name in _list_names(owner, path)):
                raise SetupError(
                    f"payonce cannot use {library.__name__} {library.__version__}, because it lacks {name} in"
                    f" {place.strip(':')}; upgrade payonce, or install an earlier version of that library"
                )


def _list_names(owner: Any, path: str) -> Iterator[object]:
    """Yields the names and constants that the code of a class or module uses.

    An instance's attributes show only there. Creating an instance would run the application's listeners.
    """
    bases = getattr(owner, "__mro__", [owner])  # a tracer may have replaced the class with a subclass
    for member in [member for base in bases for member in getattr(base, "__dict__", {}).values()]:
        if inspect.isfunction(value := member.fset if isinstance(member, property) else member):
            code = getattr(inspect.unwrap(value), "__code__", value.__code__)
            yield from (*code.co_names, *code.co_consts)
        elif inspect.ismodule(owner) and inspect.isclass(value) and value.__module__ == path:
            yield from _list_names(value, path)


def is_importing() -> bool:
    """Reports whether a module is being imported, which only the private ModuleSpec._initializing shows."""
    modules = [module for module in list(sys.modules.values()) if type(module) is ModuleType]  # others may be lazy
    return any(getattr(vars(module).get("__spec__"), "_initializing", False) for module in modules)


def create_engine_connection(engine: Any) -> Any:
    """Opens a connection outside a SQLAlchemy engine's pool.

    It calls the private Pool._invoke_creator, so that the engine's creator function and do_connect hooks still apply.
    """
    return engine.pool._invoke_creator(SimpleNamespace(info={}, record_info={}))


def is_from_psycopg_pool(connection: Any) -> bool:
    """Reports whether a connection belongs to a psycopg pool, which only its private _pool shows."""
    return getattr(connection, "_pool", None) is not None


class PsycopgInternals(NamedTuple):
    names: Any
    """The names of the statements that psycopg has prepared, by their text and types. A rollback empties it."""
    uses: Any
    """How often each other statement has run since then."""
    count_dropped: Callable[[], int]
    """Returns how many statements psycopg has prepared and no longer has."""
    lock: Any
    wait: Any
    execute: Any
    build_error: Any


def find_psycopg_internals(connection: Any) -> PsycopgInternals | None:
    """Returns the private and undocumented members with which a call can bypass psycopg's cursors.

    The result is None if one is missing, and for a subclass or a tracing library's proxy, which may watch the calls.
    """
    if type(connection).__module__.partition(".")[0] != "psycopg":
        return None
    try:
        prepared = connection._prepared
        internals = PsycopgInternals(
            prepared._names, prepared._counts, lambda: prepared._prepared_idx - len(prepared._names),
            connection.lock, connection.wait,
            import_module("psycopg.generators").execute, import_module("psycopg.errors").error_from_result,
        )
        internals.count_dropped()
        return internals
    except (AttributeError, ImportError):
        return None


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
    if None in translation:
        require_members("default schema")
    return [(name, target) for name, target in translation.items() if name != "_none"]


async def open_asyncpg_twin(connection: Any) -> Any:
    """Opens a connection with the settings and hooks of a pooled asyncpg connection's pool, which does not count it.

    Only the private _holder._pool names that pool. It hides its settings, and connects only in a private method.
    """
    return await connection._holder._pool._get_new_connection()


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
