"""Opens the guard's own connections with the current settings of a SQLAlchemy engine, such as a rotated password."""

from importlib import import_module
from types import SimpleNamespace
from typing import Any

from ._drivers import Asyncpg, Connection, choose_driver, connect_with
from ._internals import has_internals
from ._watched import run_sync


async def connect_like(engine: Any) -> Connection:
    """Only a new connection shows what the engine's creator and do_connect listeners choose. It takes no place in the engine's pool."""
    if not has_internals():
        driver, url = choose_driver(engine.url.render_as_string(hide_password=False))
        return await driver.connect(url)
    dialect = engine.dialect
    adapter = await run_sync(dialect.is_async, lambda: engine.pool._invoke_creator(SimpleNamespace(info={}, record_info={})))
    raw = adapter._connection if dialect.is_async else adapter
    if dialect.driver == "asyncpg":
        return await Asyncpg.adopt(raw)
    try:
        parameters = raw.info.get_parameters() if dialect.driver == "psycopg" else import_module("psycopg2.extensions").parse_dsn(raw.dsn)
        parameters["password"] = raw.info.password
    finally:
        await run_sync(dialect.is_async, adapter.close)
    return await connect_with(parameters)
