"""The guard's own connections to an entry of Django's DATABASES."""

import asyncio
import math
import re
from contextlib import closing, suppress
from typing import Any

from django.db import connections
from django.db.backends.signals import connection_created
from django.dispatch import receiver

from .._core.errors import require_postgresql
from .._core.threads import is_in_loop
from .._postgres.connect import Connector, check_direct, connect_with, read_parameters
from .._postgres.database import Database
from .._postgres.deadline import FINISH_TIMEOUT
from .._postgres.drivers import Link, quote_name
from .._postgres.statements import Row, fetch_sync

# What Django passes to its driver besides libpq's connection parameters.
_DRIVER_OPTIONS = ("client_encoding", "context", "cursor_factory", "prepare_threshold")
# For each alias with a custom backend: its settings, and libpq's parameters of the connection that it opened last.
_last_connections: dict[str, tuple[list[Any], dict[str, Any]]] = {}


def _is_custom(database: Any) -> bool:
    """Reports whether the backend connects in its own way. It may fetch credentials then, or use a pool."""
    return bool(database.get_new_connection.__module__ != "django.db.backends.postgresql.base")


def _list_settings(database: Any) -> list[Any]:
    return [database.settings_dict[name] for name in ("HOST", "PORT", "NAME", "USER", "PASSWORD")]


def _read_backend_parameters(raw: Any) -> dict[str, Any]:
    return read_parameters(getattr(raw, "driver_connection", raw))  # a backend may use SQLAlchemy's pool


@receiver(connection_created)
def _note_connection(connection: Any, **_: Any) -> None:
    """Learns how a custom backend connects. Asking it for a connection could wait for one that the request holds."""
    if connection.vendor == "postgresql" and _is_custom(connection):
        with suppress(Exception):  # the guard then asks the backend, and reports the error
            parameters = _read_backend_parameters(connection.connection)
            _last_connections[connection.alias] = (_list_settings(connection), parameters)


def _find_parameters(database: Any) -> dict[str, Any]:
    """Returns libpq's parameters. A custom backend has to connect for that."""
    given = database.get_connection_params()
    if not _is_custom(database):
        return {name: value for name, value in given.items() if name not in _DRIVER_OPTIONS}
    with closing(database.get_new_connection(given)) as raw:
        return _read_backend_parameters(raw)


async def _connect(database: Any, prepares: bool) -> Link:
    settings, parameters = _last_connections.get(database.alias, ([], {}))
    if _is_custom(database) and settings == _list_settings(database):
        with suppress(Exception):  # those credentials may have expired
            timeout = database.settings_dict["OPTIONS"]["connect_timeout"]
            return await connect_with({**parameters, "connect_timeout": timeout}, prepares)
    parameters = await asyncio.to_thread(_find_parameters, database) if is_in_loop() else _find_parameters(database)
    return await connect_with(parameters, prepares)


class DjangoDatabase(Database):
    def __init__(self, using: str, schema: str, size: int, claim_timeout: float) -> None:
        super().__init__(Connector(self._connect_like_django, can_block=True), schema, size, claim_timeout)
        self._using = using

    def check_vendor(self) -> None:
        require_postgresql(connections[self._using].vendor)

    def require_access(self) -> None:
        """Opens a Django cursor, which raises if the current test is not allowed to access the database.

        For such a test, the test runner may not have created a test database. Without this check, the guard would connect to the real one.
        """
        self.check_vendor()
        connections[self._using].cursor().close()

    def is_runners(self, name: str) -> bool:
        """Reports whether name is the configured test database, with or without the suffix that parallel runners add."""
        chosen = connections.settings[self._using].get("TEST", {}).get("NAME")
        return bool(chosen and re.fullmatch(re.escape(chosen) + r"(_\d+|_gw\d+)?", name))

    def _create_connection(self, min_timeout: float = 0) -> Any:
        """Creates a Django connection from the current settings, outside Django's pool.

        They are read each time, because the backend may fetch a new password, and the test runner changes the database's name.
        """
        database = connections.create_connection(self._using)
        require_postgresql(database.vendor)
        options = {name: value for name, value in database.settings_dict["OPTIONS"].items() if name != "pool"}
        if "," in str(database.settings_dict["HOST"] or options.get("host")):
            min_timeout = 0  # the limit applies to each host, so a long one would keep the guard at a silent first host
        options.setdefault("connect_timeout", math.ceil(max(self.claim_timeout, min_timeout)))
        database.settings_dict = {**database.settings_dict, "OPTIONS": options, "AUTOCOMMIT": True}
        return database

    async def _connect_like_django(self) -> Link:
        database = self._create_connection(FINISH_TIMEOUT)
        options = database.settings_dict["OPTIONS"]
        link = await _connect(database, options.get("prepare_threshold", 0) is not None)
        if role := options.get("assume_role"):  # use SET ROLE and not a startup parameter, which poolers refuse
            if await check_direct(link):
                await link.execute("SET ROLE " + quote_name(role))
            else:
                link.role = role
        return link

    async def _fetch_alone(self, statement: str) -> Row:
        """Runs a statement on a new connection that Django's database backend opens.

        A custom backend may need more than libpq's parameters to connect.
        """

        def fetch() -> Row:
            database = self._create_connection()
            try:
                return fetch_sync(database, statement, ())
            finally:
                database.close()

        return await asyncio.to_thread(fetch) if is_in_loop() else fetch()
