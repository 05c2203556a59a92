"""The guard's own connections to an entry of Django's DATABASES."""

import asyncio
import math
from typing import Any

from django.db import connections

from .._blocking import BlockingDatabase
from .._database import Connector
from .._drivers import Connection, connect_with
from .._errors import require_postgresql
from .._transaction import Row, fetch_sync

# What Django passes to its driver besides libpq's connection parameters.
_DRIVER_OPTIONS = ("client_encoding", "context", "cursor_factory", "prepare_threshold")


class DjangoDatabase(BlockingDatabase):
    def __init__(self, using: str, schema: str, size: int, claim_timeout: float) -> None:
        super().__init__(Connector(self._connect_like_django), schema, size, claim_timeout)
        self._using = using

    def check_vendor(self) -> None:
        require_postgresql(connections[self._using].vendor)

    def require_access(self) -> None:
        """Test runners forbid this where no test database exists, and the settings would still name the real one."""
        self.check_vendor()
        connections[self._using].cursor().close()

    def _create_connection(self) -> Any:
        """Reads the settings each time: the backend may fetch a new password, and the test runner changes the database's name."""
        database = connections.create_connection(self._using)
        require_postgresql(database.vendor)
        return database

    async def _connect_like_django(self) -> Connection:
        database = self._create_connection()
        given = await asyncio.to_thread(database.get_connection_params)
        parameters = {name: value for name, value in given.items() if name not in _DRIVER_OPTIONS}
        if role := database.settings_dict["OPTIONS"].get("assume_role"):
            parameters["options"] = f"{parameters.get('options', '')} -c role={role}"
        return await connect_with(parameters)

    async def _fetch_alone(self, statement: str) -> Row:
        """Uses Django's own driver, because an application whose routes all have a transaction needs no other."""

        def fetch() -> Row:
            database = self._create_connection()
            options = {name: value for name, value in database.settings_dict["OPTIONS"].items() if name != "pool"}
            options.setdefault("connect_timeout", math.ceil(self.claim_timeout))
            database.settings_dict = {**database.settings_dict, "OPTIONS": options, "AUTOCOMMIT": True}
            try:
                return fetch_sync(database, statement, ())
            finally:
                database.close()

        return await asyncio.to_thread(fetch)
