"""Connections that the guard opens itself, with psycopg or asyncpg."""

import re
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Sequence
from importlib import import_module
from importlib.util import find_spec
from typing import Any
from urllib.parse import quote, unquote, urlencode

from ._contract import CONTRACT
from ._transaction import Row, to_placeholders
from ._wire import AsyncpgWire, PsycopgWire, Wire

# SQLAlchemy passes these to the driver as arguments. In a URL, PostgreSQL would reject them as unknown settings.
_CLIENT_OPTIONS = (
    "async_fallback", "command_timeout", "max_cacheable_statement_size", "max_cached_statement_lifetime", "prepare_threshold",
    "prepared_statement_cache_size", "statement_cache_size", "timeout",
)
_SSL_MODES = {"true": "require", "1": "require", "on": "require", "false": "disable", "0": "disable", "off": "disable"}


class Connection(ABC):
    """A connection in autocommit mode. It prepares statements unless a pooler is in the way."""

    def __init__(self, raw: Any) -> None:
        self.raw = raw
        self.unconfirmed = False
        """The wait for a synchronous standby was cancelled."""
        self.idle_since = 0.0
        self._statements: dict[str, Any] = {}

    def _note_warning(self, routine: str) -> None:
        self.unconfirmed |= routine in CONTRACT["standby_warnings"]

    @classmethod
    @abstractmethod
    async def connect(cls, url: str) -> "Connection": ...

    @abstractmethod
    async def fetch(self, statement: str, args: Sequence[object]) -> Row:
        """Returns the only row of a statement, in one round trip."""

    async def run_script(self, script: str) -> None:
        await self.raw.execute(script)

    @abstractmethod
    async def begin(self, script: str) -> None:
        """Runs statements that start a transaction, in one round trip."""

    @abstractmethod
    async def end(self, script: str) -> None:
        """Runs statements that end a transaction, in one round trip."""

    @abstractmethod
    def is_idle(self) -> bool:
        """Reports whether the connection is open and outside a transaction."""

    @abstractmethod
    def open_wire(self) -> Wire: ...

    @abstractmethod
    def close(self) -> None: ...


Connect = Callable[[], Awaitable[Connection]]


def _build_probe(announced_pid: int) -> str:
    """A pooler makes up the process ID that it announces, so only a direct connection gets a row."""
    return f"SELECT 1 WHERE pg_catalog.pg_backend_pid() = {announced_pid:d}"


class Psycopg(Connection):
    @classmethod
    async def connect(cls, url: str) -> Connection:
        self = cls(await import_module("psycopg").AsyncConnection.connect(url, autocommit=True))
        try:
            if not (await self.raw.execute(_build_probe(self.raw.info.backend_pid), prepare=False)).rowcount:
                self.raw.prepare_threshold = None  # overrides prepare=True
        except BaseException:
            self.close()
            raise
        self.raw.add_notice_handler(lambda notice: self._note_warning(notice.source_function))
        return self

    async def fetch(self, statement: str, args: Sequence[object]) -> Row:
        if not (cursor := self._statements.get(statement)):  # a cursor that repeats its query keeps its adapters
            cursor = self._statements[statement] = self.raw.cursor(row_factory=import_module("psycopg.rows").tuple_row)
        await cursor.execute(to_placeholders(statement), args, prepare=True)
        return tuple(await cursor.fetchone())

    async def begin(self, script: str) -> None:
        await self.raw.execute(script, prepare=False)

    async def end(self, script: str) -> None:
        await self.raw.execute(script, prepare=False)

    def is_idle(self) -> bool:
        return not self.raw.closed and not self.raw.pgconn.transaction_status

    def open_wire(self) -> Wire:
        return PsycopgWire(self.raw)

    def close(self) -> None:
        self.raw.pgconn.finish()


class Asyncpg(Connection):
    _RESET = "SELECT pg_catalog.pg_advisory_unlock_all(); CLOSE ALL; UNLISTEN *; RESET ALL"  # as asyncpg's own pool does
    _direct = True
    _can_reparse = False

    @classmethod
    async def connect(cls, url: str) -> Connection:
        asyncpg = import_module("asyncpg")
        self = await cls.adopt(await asyncpg.connect(url))
        if self._direct:
            return self
        self.close()  # the cache cannot be turned off on an open connection
        return await cls.adopt(await asyncpg.connect(url, statement_cache_size=0))

    @classmethod
    async def adopt(cls, raw: Any) -> "Asyncpg":
        self = cls(raw)
        try:
            self._direct = await self.raw.execute(_build_probe(self.raw.get_server_pid())) == "SELECT 1"
        except BaseException:
            self.close()
            raise
        if not self._direct:
            # Since then, an unnamed statement sends its text with every execution, so any server connection can run it.
            self._can_reparse = tuple(map(int, import_module("asyncpg").__version__.split(".")[:2])) >= (0, 30)
        self.raw.add_log_listener(lambda _, message: self._note_warning(message.server_source_function))
        return self

    async def fetch(self, statement: str, args: Sequence[object]) -> Row:
        if not self._can_reparse:
            return tuple(await self.raw.fetchrow(statement, *args))
        if not (unnamed := self._statements.get(statement)):
            unnamed = self._statements[statement] = await self.raw.prepare(statement, name="")
        return tuple(await unnamed.fetchrow(*args))

    async def begin(self, script: str) -> None:
        await self.raw.execute(script)
        self.raw._top_xact = self.raw.transaction()  # makes the handler's transaction() a savepoint

    async def end(self, script: str) -> None:
        self.raw._top_xact = None
        await self.raw.execute(f"{script}; {self._RESET}")

    def is_idle(self) -> bool:
        return not self.raw.is_closed() and not self.raw.is_in_transaction()

    def open_wire(self) -> Wire:
        return _OwnAsyncpgWire(self)

    def close(self) -> None:
        self.raw.terminate()


class _OwnAsyncpgWire(AsyncpgWire):
    def __init__(self, connection: Asyncpg) -> None:
        super().__init__(connection.raw)
        self._connection = connection

    async def _begin(self) -> None:
        if self.is_idle():
            await self._connection.begin("BEGIN")

    async def _end(self, script: str) -> None:
        await self._connection.end(script)

    async def _fetch(self, statement: str, args: Row) -> Row:
        return await self._connection.fetch(statement, args)


async def connect_with(parameters: dict[str, Any]) -> Connection:
    """Takes libpq's parameters. It prefers psycopg, which knows all of them."""
    url = "postgresql://?" + urlencode({name: value for name, value in parameters.items() if value not in (None, "")}, quote_via=quote)
    driver, url = (Psycopg, url) if find_spec("psycopg") else choose_driver(url)
    return await driver.connect(url)


def choose_driver(url: str) -> tuple[type[Connection], str]:
    """Returns the driver, and the URL in its form. The URL may be in SQLAlchemy's form."""
    # The type of claim.tx follows from this order, so it must not change.
    if find_spec("psycopg_pool") and not re.match(r"\w+\+asyncpg:", url):
        return Psycopg, _translate_url(url, _CLIENT_OPTIONS)
    if find_spec("asyncpg"):
        return Asyncpg, _translate_url(url, (*_CLIENT_OPTIONS, "connect_timeout"))
    if find_spec("psycopg"):
        return Psycopg, _translate_url(url, _CLIENT_OPTIONS)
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
