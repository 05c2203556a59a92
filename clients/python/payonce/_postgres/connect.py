"""Opens the guard's own connections, in autocommit mode. Behind a pooler such as PgBouncer, prepared statements are turned off."""

import os
import re
from contextlib import suppress
from dataclasses import dataclass
from importlib import import_module
from importlib.util import find_spec
from typing import Any
from urllib.parse import quote, urlencode

from .._core.threads import is_in_loop
from .drivers import Asyncpg, Connect, Link, Psycopg, Psycopg2
from .urls import clean_error, read_options, split_hosts, translate_url

# A SQLAlchemy URL may contain these driver options. They are removed from the URL, because PostgreSQL would reject them as
# unknown settings.
_CLIENT_OPTIONS = (
    "async_fallback", "command_timeout", "max_cacheable_statement_size", "max_cached_statement_lifetime", "prepare_threshold",
    "prepared_statement_cache_size", "statement_cache_size", "timeout",
)
_HOST_TIMEOUT = 2  # the shortest connect_timeout that libpq allows


@dataclass(frozen=True)
class Connector:
    """A source of connections that reads the application's settings each time."""

    connect: Connect
    can_block: bool
    """True if connect returns a blocking connection when it is called outside an event loop."""


def build_connector(url: str) -> Connector:
    """Returns a Connector for a URL, which may be in SQLAlchemy's format."""
    driver = _choose_driver(url)
    return Connector(lambda: _connect(driver, url), driver == "psycopg")


def read_parameters(raw: Any) -> dict[str, Any]:
    """Returns the libpq parameters with which a psycopg or psycopg2 connection was opened."""
    is_psycopg2 = not hasattr(raw, "pgconn")
    parameters = import_module("psycopg2.extensions").parse_dsn(raw.dsn) if is_psycopg2 else raw.info.get_parameters()
    return {**parameters, "password": raw.info.password}


async def connect_with(parameters: dict[str, Any], prepares: bool = True) -> Link:
    """Connects with libpq's parameters. It prefers psycopg, which supports all of them."""
    url = "postgresql://?" + urlencode({name: value for name, value in parameters.items() if value not in (None, "")}, quote_via=quote)
    if find_spec("psycopg"):
        return await _connect("psycopg", url, prepares)
    return await _connect(_choose_driver(url) if is_in_loop() else "psycopg2", url)


async def _connect(driver: str, url: str, prepares: bool = True) -> Link:
    """Gives each of several hosts a short time. If none connects, the driver gets the whole URL, with its own limits.

    Left to themselves, asyncpg and older versions of psycopg never pass a silent host, and the others take minutes.
    """
    timeout = read_options(url).get("connect_timeout", os.environ.get("PGCONNECT_TIMEOUT", ""))
    seconds = int(timeout) if timeout.isdecimal() else _HOST_TIMEOUT
    own_url = translate_url(url, (*_CLIENT_OPTIONS, "connect_timeout") if driver == "asyncpg" else _CLIENT_OPTIONS)
    limit = {"timeout" if driver == "asyncpg" else "connect_timeout": seconds}
    for host_url in split_hosts(own_url) if seconds else ():
        with suppress(Exception):
            return await _open(driver, host_url, prepares, limit)
    try:
        return await _open(driver, own_url, prepares, {})
    except Exception as error:
        clean_error(error, url)
        raise


async def _open(driver: str, url: str, prepares: bool, options: dict[str, int]) -> Link:
    module = import_module(driver)
    if driver == "asyncpg":
        if await check_direct(link := Asyncpg(await module.connect(url, **options))):
            return link
        link.close()  # behind a pooler, reconnect: the statement cache cannot be turned off on an open connection
        return Asyncpg(await module.connect(url, statement_cache_size=0, **options), prepares=False)
    if driver == "psycopg2":
        raw = module.connect(url, **options)
        raw.autocommit = True
        return Psycopg2(raw)
    raw = (module.AsyncConnection if is_in_loop() else module).connect(url, autocommit=True, **options)
    opened = Psycopg(await raw if is_in_loop() else raw)
    if not (prepares and await check_direct(opened)):
        opened.raw.prepare_threshold = None
    return opened


async def check_direct(link: Link) -> bool:
    """Reports whether a new connection goes straight to PostgreSQL, without a pooler. If the check raises, the connection is closed."""
    try:
        return await link.is_direct()
    except BaseException:
        link.close()
        raise


def _choose_driver(url: str) -> str:
    # Do not change this order. With transaction=True, claim.tx is the chosen driver's connection, and handlers depend on its API.
    if find_spec("psycopg_pool") and not re.match(r"\w+\+asyncpg:", url):
        return "psycopg"
    if find_spec("asyncpg"):
        return "asyncpg"
    if find_spec("psycopg"):
        return "psycopg"
    raise ImportError("no database driver: install psycopg or asyncpg")
