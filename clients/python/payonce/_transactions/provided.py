"""The connection that the application's transaction= function yields."""

from typing import Any

from .._claims.key import Key
from .._core.private import require_members
from .._postgres.deadline import Deadline
from .._postgres.drivers import Asyncpg, Link, open_link
from .._postgres.statements import Call, Row, fetch
from .loan import Opening, lend


class Provided:
    """Wraps the driver connection that the application's context manager yields. A subclass handles SQLAlchemy's objects."""

    def __init__(self, tx: Any) -> None:
        self.tx, self.link, self.suffix = tx, open_link(tx), ""
        self.is_in_test = False
        self.is_from_asyncpg_pool = any(kind.__module__ == "asyncpg.pool" for kind in type(tx).__mro__)
        if self.is_from_asyncpg_pool:
            require_members("asyncpg renewal")
        self.is_own_transaction = self.is_from_asyncpg_pool
        """True if the guard may commit an open transaction directly. False if that transaction might be a test's, which must not commit."""
        if isinstance(self.link, Asyncpg):
            self.link.prepares = self.link.is_borrowed = True  # prepare statements in the same way as the application does

    def choose_database(self, key: Key) -> None: ...

    async def fetch(self, call: Call) -> Row:
        return await fetch(self.tx, *call)

    async def commit(self, link: Link, call: Call, deadline: Deadline) -> Row:
        try:
            return await link.commit(call, deadline)
        finally:
            link.close_if_broken()

    def lend(self, opening: Opening | None) -> Any:
        # Wrap only a psycopg connection. A connection from asyncpg's pool needs no wrapper, because it stops working
        # when it is released.
        return lend(self.tx, opening) if hasattr(self.tx, "pgconn") else self.tx

    def recall(self) -> None: ...
