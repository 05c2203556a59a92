"""Opens the guard's own connections, in autocommit mode. Behind a pooler such as PgBouncer, prepared statements are turned off."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from importlib import import_module
from importlib.util import find_spec
from typing import Any
from urllib.parse import quote, unquote, urlencode

from .._core.threads import is_in_loop
from .drivers import Asyncpg, Connect, Link, Psycopg, Psycopg2

# A SQLAlchemy URL may contain these driver options. They are removed from the URL, because PostgreSQL would reject them as
# unknown settings.
_CLIENT_OPTIONS = (
    "async_fallback", "command_timeout", "max_cacheable_statement_size", "max_cached_statement_lifetime", "prepare_threshold",
    "prepared_statement_cache_size", "statement_cache_size", "timeout",
)
_SSL_MODES = {"true": "require", "1": "require", "on": "require", "false": "disable", "0": "disable", "off": "disable"}


@dataclass(frozen=True)
class Connector:
    """A source of connections that reads the application's settings each time."""

    connect: Connect
    can_block: bool
    """True if connect returns a blocking connection when it is called outside an event loop."""


def build_connector(url: str) -> Connector:
    """Returns a Connector for a URL, which may be in SQLAlchemy's format."""
    driver, url = _choose_driver(url)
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
    return await (_connect(*_choose_driver(url)) if is_in_loop() else _connect("psycopg2", url))


async def _connect(driver: str, url: str, prepares: bool = True) -> Link:
    module = import_module(driver)
    if driver == "asyncpg":
        if await check_direct(link := Asyncpg(await module.connect(url))):
            return link
        link.close()  # behind a pooler, reconnect: the statement cache cannot be turned off on an open connection
        return Asyncpg(await module.connect(url, statement_cache_size=0), prepares=False)
    if driver == "psycopg2":
        raw = module.connect(url)
        raw.autocommit = True
        return Psycopg2(raw)
    opened = Psycopg(await module.AsyncConnection.connect(url, autocommit=True) if is_in_loop() else module.connect(url, autocommit=True))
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


def _choose_driver(url: str) -> tuple[str, str]:
    """Returns the name of the driver to use, and the URL in that driver's format."""
    # Do not change this order. With transaction=True, claim.tx is the chosen driver's connection, and handlers depend on its API.
    if find_spec("psycopg_pool") and not re.match(r"\w+\+asyncpg:", url):
        return "psycopg", _translate_url(url, _CLIENT_OPTIONS)
    if find_spec("asyncpg"):
        return "asyncpg", _translate_url(url, (*_CLIENT_OPTIONS, "connect_timeout"))
    if find_spec("psycopg"):
        return "psycopg", _translate_url(url, _CLIENT_OPTIONS)
    raise ImportError("no database driver: install psycopg or asyncpg")


def _translate_url(url: str, dropped: Sequence[str]) -> str:
    if not re.match(r"[\w+]+://", url):  # libpq's keyword form
        return url
    address, _, query = re.sub(r"^(\w+)\+\w+://", r"\1://", url).partition("?")
    kept = []
    for parameter in filter(None, query.split("&")):
        name, _, value = parameter.partition("=")
        if name == "ssl":
            kept.append("sslmode=" + _SSL_MODES.get(value.lower(), value))
        elif unquote(name) not in dropped:
            kept.append(parameter)
    return "?".join(filter(None, (address, "&".join(kept))))
