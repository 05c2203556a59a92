"""A claim that is a lock in the application's own transaction, and so needs no commit of its own."""

import re
from collections.abc import Sequence

from ._errors import UnconfirmedError
from ._transaction import Call, Row
from ._wire import Wire

ROLL_BACK_HANDLER = "ROLLBACK TO SAVEPOINT payonce_claim"
# An error aborts only the work after this savepoint, so the lock survives it.
_SAVEPOINT: Call = ("SAVEPOINT payonce_claim", ())
# PostgreSQL evaluates this condition once, before it would call enter_request.
_UNLESS_WRITTEN = (
    " WHERE pg_catalog.pg_current_xact_id_if_assigned() IS NULL UNION ALL SELECT 'written', 0, '{}', NULL, '', false, '', false LIMIT 1"
)
_NO_SAVEPOINT = "3B001"
_SET_ISOLATION = re.compile(
    r"(?:\s|/\*(?:[^*]|\*(?!/))*\*/|--.*\n)*"
    r"(?:SET|BEGIN|START)\b[\w\s,]*?(?<!AS TRANSACTION )(?:ISOLATION\s+LEVEL\s+|\btransaction_isolation\s*(?:=|TO)\s*'?)"
    r"(SERIALIZABLE|REPEATABLE\s+READ|READ\s+(?:UN)?COMMITTED)",
    re.IGNORECASE,
)


def find_isolation_level(statement: object) -> str | None:
    """Returns the level that a statement chooses for the current transaction."""
    found = _SET_ISOLATION.match(statement) if isinstance(statement, str) else None
    return " ".join(found[1].lower().split()) if found else None


class KeyLock:
    def __init__(
        self, statements: dict[str, str], scope: str, key: str, target: str, hashes: tuple[bytes, bytes], lease: float, ttl: float,
    ) -> None:
        self.is_alone = False
        """The application has run no statement in the lock's transaction."""
        self.was_bypassed = False
        """The application ended the transaction directly on the driver, and may have committed."""
        self.has_standby = self._is_sealed = False
        self.is_in_the_way = False
        """The handler tried something that only a durable claim allows."""
        self.schema: str | None = None
        """The handler's schema, if the search path is not set yet when the lock is taken."""
        self.schema_suffix = ""
        """What else chooses the handler's tables."""
        self._statements, self._lease, self._ticket = statements, lease, ""
        self._key, self._request, self._settings = (scope, key), (target, hashes[0]), (hashes[1], lease, ttl)

    async def take(self, wire: Wire, is_nested: bool, following: Sequence[Call] = ()) -> Row:
        """Returns the row of enter_request. A refusal or a replay rolls the transaction back.

        If a transaction that the guard has not sealed has already written, the outcome is written and nothing is claimed.
        The application may commit those writes whatever the response is, so it needs a durable claim.
        is_nested: the transaction belongs to a test. It is never ended, and the caller has a savepoint of its own.
        """
        args = (*self._key, *self._request, *self._settings)
        enter: Call = (self._statements["enter"], args)
        if self.schema is not None or self.schema_suffix:
            enter = (self._statements["enter_under"], (*args, self.schema, self.schema_suffix))
        self.is_alone = wire.is_idle()
        self._is_sealed = bool(following)
        condition = "" if self.is_alone or is_nested or self._is_sealed else _UNLESS_WRITTEN
        row = await wire.enter((enter[0] + condition, enter[1]), following if is_nested else [_SAVEPOINT, *following])
        self._ticket, self.has_standby = row[4], row[7]
        if row[0] in ("claimed", "written") or is_nested:
            return row
        await wire.rollback()
        if self.has_standby:  # a replay needs a confirmed commit, which must not include the application's writes
            # The rollback may have undone the search path, so only the first call could compare the schema.
            again = await wire.fetch((self._statements["enter_under"], (*args, None, None)))
            row = row if again[0] == "replay" else again
            if not await wire.commit():
                raise UnconfirmedError("the wait for a synchronous standby was cancelled")
        return ("conflict", *row[1:]) if row[0] == "claimed" else row

    async def restart(self, wire: Wire, first: Sequence[Call] = ()) -> None:
        """Rolls back the whole transaction, with its snapshot and any writes before the claim, and carries the lock into a new one."""
        try:
            await wire.send([(ROLL_BACK_HANDLER, ()), self._pin(True), ("ROLLBACK AND CHAIN", ()), *first, self._pin(False), _SAVEPOINT])
        except Exception as error:
            self.was_bypassed |= not self._is_sealed and getattr(error, "sqlstate", getattr(error, "pgcode", None)) == _NO_SAVEPOINT
            raise
        self.is_alone = True

    async def retake(self, wire: Wire) -> None:
        """Locks the key again after a failed commit. If a duplicate came first, the primary key lets only one of them commit."""
        await wire.send([self._pin(True), self._pin(False), _SAVEPOINT])
        self.is_alone = True

    async def set_isolation(self, wire: Wire, level: str) -> None:
        """PostgreSQL fixes the level at the first query, which was the guard's. level comes from find_isolation_level."""
        if self.is_alone:
            await self.restart(wire, [("SET TRANSACTION ISOLATION LEVEL " + level, ())])
        elif (await wire.fetch(("SHOW transaction_isolation", ())))[0] != level:
            self.is_in_the_way = True
            raise RuntimeError("choose the isolation level in the transaction's first statement, or set durable_claim=True on this route")

    def _pin(self, is_pinned: bool) -> Call:
        return self._statements["pin_claim"], (*self._key, self._ticket, *self._request, is_pinned, self._lease)

    def build_record(self, has_effects: bool) -> Call:
        return self._statements["record_claim"], (*self._key, self._ticket, *self._request, has_effects, *self._settings)

    def build_store_args(self, result: Row) -> Row:
        """result has the arguments of store_request from p_status to p_store_408."""
        return (*self._key, self._ticket, *self._request, *result, *self._settings)


async def commit_result(wire: Wire, store: Call, is_nested: bool = False) -> Row | None:
    """Stores a result without the handler's rows. Returns None if the commit needs confirming."""
    row = await wire.fetch(store)
    return row if is_nested or await wire.commit() else None
