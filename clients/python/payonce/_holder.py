"""Holds a key's lock in a transaction that the guard opened for the handler."""

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Coroutine
from enum import Enum, auto
from typing import Any

from ._attempt import Commit
from ._blocking import drive
from ._contract import CONTRACT
from ._lock import KeyLock, commit_result
from ._transaction import Call, Row, T, run_in_thread
from ._wire import Wire

SEAL: Call = (CONTRACT["statements"]["seal"], ())
UNSEAL: Call = (CONTRACT["statements"]["unseal"], ())
Leave = Callable[[BaseException | None], Awaitable[None]]
"""Returns the connection to its owner, which rolls back if it is given an error."""


class RollbackError(Exception):
    """Makes the application's context manager roll back."""


class Holder(ABC):
    """commit, undo and end are those of Transaction."""

    def __init__(self, lock: KeyLock, leave: Leave) -> None:
        self._lock, self._return_connection, self._has_left = lock, leave, False

    async def _leave(self, error: BaseException | None) -> None:
        if not self._has_left:
            self._has_left = True
            await self._return_connection(error)

    async def take(self) -> Row:
        """Returns the row of enter_request, and keeps the connection only if the key is claimed."""
        try:
            row = await self._take()
        except BaseException as error:
            await self._leave(error)
            raise
        if row[0] != "claimed":
            await self._leave(RollbackError())
        return row

    @abstractmethod
    async def _take(self) -> Row: ...

    @abstractmethod
    async def commit(self, store: Call) -> Commit: ...

    @abstractmethod
    async def undo(self) -> None: ...

    @abstractmethod
    async def end(self, store: Call) -> Row | None: ...


class Committer(Enum):
    GUARD = auto()
    """The connection's owner does nothing else on exit, so COMMIT can be sent with the response."""
    DRIVER = auto()
    """A transaction() block commits. It raises if that fails, but hides a standby's warning."""
    APPLICATION = auto()
    """The application's own function commits, and may hide a rollback."""


class DriverHolder(Holder):
    """Has the lock on a connection of psycopg or asyncpg."""

    def __init__(self, wire: Wire, committer: Committer, lock: KeyLock, leave: Leave) -> None:
        super().__init__(lock, leave)
        self._wire, self._committer = wire, committer

    async def _run(self, work: Coroutine[Any, Any, T]) -> T:
        try:
            return await (work if self._wire.is_async else run_in_thread(drive, work))
        except BaseException as error:
            await self._leave(error)
            raise

    async def _take(self) -> Row:
        return await self._run(self._lock.take(self._wire, False, [SEAL]))

    async def commit(self, store: Call) -> Commit:
        if self._committer is Committer.GUARD:
            is_confirmed = await self._run(self._wire.commit([UNSEAL, store]))
        else:
            await self._run(self._wire.send([UNSEAL, store]))
            is_confirmed = self._committer is Committer.DRIVER and not self._lock.has_standby
        await self._leave(None)
        return Commit.CONFIRMED if is_confirmed else Commit.REPORTED

    async def undo(self) -> None:
        if not self._has_left:
            await self._run(self._lock.restart(self._wire))

    async def end(self, store: Call) -> Row | None:
        if self._has_left:
            return None
        await self.undo()
        row = await self._run(commit_result(self._wire, store))
        await self._leave(RollbackError())
        return row
