"""Supports a transaction= function that yields a SQLAlchemy session or connection, such as Session.begin."""

from typing import Any

from sqlalchemy.orm import Session

from .._claims.key import Key
from .._core.errors import require_postgresql
from .._core.private import require_members
from .._postgres.deadline import Deadline
from .._postgres.drivers import Link
from .._postgres.engine import commit_on, find_link, run_sync, wait
from .._postgres.statements import Call, Row, fetch_sync, takes_snapshot
from .binds import has_plain_bind, is_nested, protect_outer_transaction, use_engine
from .events import Watcher, watch
from .loan import Opening
from .provided import Provided
from .schema import describe_translation


class _ProvidedLayer(Provided, Watcher):
    def __init__(self, tx: Any, plain: Any) -> None:
        super().__init__(tx)
        self._is_async = plain is not tx
        self._opening: Opening | None = None
        self._connection = connection = plain.connection() if isinstance(plain, Session) else plain
        require_postgresql(connection.dialect.name)
        self.is_in_test = is_nested(plain) if isinstance(plain, Session) else connection.in_nested_transaction()
        if self.is_in_test and isinstance(plain, Session):
            protect_outer_transaction(plain, connection)
        self.link = find_link(connection) if not isinstance(plain, Session) or has_plain_bind(plain) else None
        self.suffix, self.is_own_transaction = describe_translation(plain, connection), True

    def choose_database(self, key: Key) -> None:
        if self.link:
            use_engine(key, self._connection.engine)

    async def fetch(self, call: Call) -> Row:
        """Runs a call directly on the connection. In a test, the session may have closed while its connection is still open."""
        return await run_sync(self._is_async, lambda: fetch_sync(self._connection, *call))

    async def commit(self, link: Link, call: Call, deadline: Deadline) -> Row:
        return await commit_on(self._connection, link, call, deadline)

    def lend(self, opening: Opening | None) -> Any:
        self._opening = opening
        watch(self._connection, self)
        return self.tx

    def recall(self) -> None:
        watch(self._connection, None)

    def note_statement(self, connection: Any, statement: str) -> None:
        # The handler may send LOCK, which must run before the transaction takes its snapshot. But the guard's own SQL has already taken
        # one. So self._opening records the handler's first statements. If a LOCK arrives, it restarts the transaction and resends them.
        #
        # Stop recording once the handler takes a snapshot itself. Also stop at a statement with "%", which may mark a parameter.
        # Parameter values are not recorded, so such a statement could not be resent.
        if not self._opening or takes_snapshot(statement) or "%" in statement:
            self.recall()
        else:
            wait(self._is_async, self._opening.admit(statement))


async def connect_provided(tx: Any) -> Provided:
    require_members("engine")
    require_members("session")
    plain = getattr(tx, "sync_session", None) or getattr(tx, "sync_connection", None) or tx
    return await run_sync(plain is not tx, lambda: _ProvidedLayer(tx, plain))
