"""Transactions that the guard opens for a handler. A seal makes the handler's own commit fail."""

import asyncio
import inspect
from abc import abstractmethod
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack, suppress
from dataclasses import dataclass
from functools import cache
from importlib import import_module
from time import monotonic
from types import MethodType
from typing import Any

import anyio

from ._attempt import Commit, Transaction
from ._claim import Claim
from ._contract import CONTRACT
from ._database import FINISH_TIMEOUT, Database, SuppliedPool
from ._drivers import Asyncpg, Connection
from ._errors import is_key_locked, is_transient, report_full_pool
from ._holder import SEAL, UNSEAL, Committer, DriverHolder, Holder, RollbackError
from ._internals import has_internals
from ._lock import ROLL_BACK_HANDLER, KeyLock
from ._transaction import Call, Row, T, enter, fetch
from ._wire import open_wire


class _Loan:
    """A pooled connection that stops working when its request ends, so that a late write cannot join another request's transaction."""

    def __init__(self, connection: Any, has_lock: bool) -> None:
        vars(self).update(_payonce_connection=connection, _payonce_class=type(connection))
        if has_lock and hasattr(connection, "rollback"):
            vars(self)["rollback"] = self._roll_back_handler

    def _roll_back_handler(self) -> Any:
        """Ends the loan as a real rollback would, but keeps duplicates out until the response is stored."""
        connection, vars(self)["_payonce_connection"] = self._get_connection(), None
        return connection.execute(ROLL_BACK_HANDLER, prepare=False)

    @property  # type: ignore[misc]
    def __class__(self) -> Any:
        return self._payonce_class

    def _get_connection(self) -> Any:
        connection = self._payonce_connection
        if connection is None:
            raise RuntimeError("claim.tx has ended with its request; a background task needs its own connection")
        # Outside the transaction, each statement would commit by itself, and a retry would repeat it.
        if not (connection.pgconn.transaction_status if hasattr(connection, "pgconn") else connection.is_in_transaction()):
            raise RuntimeError("claim.tx has ended: only the guard may commit it or roll it back")
        return connection

    def __getattr__(self, name: str) -> Any:
        connection = self._get_connection()
        value = getattr(connection, name)
        # Bound to the loan, a saved method or a cursor that it made ends with the loan too.
        return MethodType(value.__func__, self) if inspect.ismethod(value) and value.__self__ is connection else value

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._get_connection(), name, value)


@cache
def _define_asyncpg_loan() -> type[_Loan]:
    """isinstance(x, asyncpg.Connection) ignores __class__, but accepts this base."""
    return type("_Loan", (_Loan, import_module("asyncpg.connection")._ConnectionProxy), {})


async def _retry(begin: Callable[[], Awaitable[T]], timeout: float) -> T:
    deadline, pause = monotonic() + timeout, 0.001
    while True:
        try:
            return await begin()
        except Exception as error:
            if not is_transient(error) or is_key_locked(error) or monotonic() >= deadline:
                raise
        await asyncio.sleep(pause)  # after a restart, every idle connection fails once
        pause = min(pause * 1.5, 0.1)


class _OpenedTransaction(Transaction):
    _claim: Claim
    _timeout: float
    _holder: Holder | None = None

    @abstractmethod
    async def _begin(self) -> None:
        """Opens and seals a transaction without a lock."""

    @abstractmethod
    async def _commit(self, close: Call | None) -> Commit:
        """Commits the transaction of _begin."""

    @abstractmethod
    async def _enter(self, lock: KeyLock) -> Row | None:
        """Opens a transaction, sets _holder and takes the lock."""

    @abstractmethod
    def _lend(self) -> Any:
        """Returns what becomes claim.tx."""

    def was_used(self) -> bool:
        return self._claim._took_tx

    async def start(self, claim: Claim) -> None:
        await _retry(self._begin, self._timeout)
        self._claim, claim.tx = claim, self._lend()

    async def enter(self, claim: Claim, lock: KeyLock) -> Row | None:
        row = await _retry(lambda: self._enter(lock), self._timeout)
        if row and row[0] == "claimed":
            self._claim, claim.tx = claim, self._lend()
        return row

    async def commit(self, close: Call | None) -> Commit:
        self._recall()
        return await (self._holder.commit(close) if self._holder and close else self._commit(close))

    async def undo(self) -> None:
        self._recall()
        if self._holder:
            await self._holder.undo()

    async def end(self, store: Call) -> Row | None:
        self._recall()
        return await self._holder.end(store) if self._holder else None

    def _recall(self) -> None:
        if isinstance(self._claim._tx, _Loan):
            vars(self._claim._tx)["_payonce_connection"] = None


class PooledTransaction(_OpenedTransaction):
    """transaction=True, on a connection of the guard's."""

    _connection: Connection

    def __init__(self, database: Database) -> None:
        self._pool, self._timeout = database.get_pool(), database.claim_timeout

    async def read_schema(self, database: Database) -> str:
        """Both of the guard's pools have the same settings."""
        return str((await database.call("current_schema", (), self._timeout))[0])

    async def _begin(self) -> None:
        await self._pool.reserve()
        self._connection = await self._pool.take()
        try:
            await self._connection.begin("BEGIN; " + SEAL[0])
        except BaseException as error:
            self._pool.put(self._connection, error)
            raise

    async def _enter(self, lock: KeyLock) -> Row | None:
        await self._pool.reserve()
        timeout = max(FINISH_TIMEOUT, self._timeout)  # longer than a claim's, because cancelling costs the connection
        with anyio.move_on_after(timeout):
            self._connection = await self._pool.take()
            if not has_internals():  # the first connection has only now imported its driver
                self._pool.put(self._connection)
                return None
            self._holder = DriverHolder(self._connection.open_wire(), Committer.GUARD, lock, self._put_back)
            return await self._holder.take()
        raise TimeoutError(f"the database did not respond within {timeout:g} s")

    async def _put_back(self, error: BaseException | None) -> None:
        try:
            if getattr(error, "sqlstate", None):
                with suppress(Exception):
                    await self._connection.end("ROLLBACK")
        finally:
            self._pool.put(self._connection, None if isinstance(error, RollbackError) else error)

    def _lend(self) -> Any:
        return (_define_asyncpg_loan() if isinstance(self._connection, Asyncpg) else _Loan)(self._connection.raw, bool(self._holder))

    async def _commit(self, close: Call | None) -> Commit:
        connection = self._connection
        try:
            # Outside a transaction, close would commit by itself. In a later one, unseal fails.
            may_commit = not connection.is_idle() and (not close or (await connection.fetch(*close))[0] == "completed")
            await connection.end(UNSEAL[0] + "; COMMIT" if may_commit else "ROLLBACK")
        except Exception:
            with suppress(Exception):
                await self.rollback()
            raise
        except BaseException as error:
            self._pool.put(connection, error)
            raise
        self._pool.put(connection)
        return Commit.FAILED if not may_commit else Commit.REPORTED if connection.unconfirmed else Commit.CONFIRMED

    async def rollback(self) -> None:
        self._recall()
        try:
            await self._connection.end("ROLLBACK")
        except BaseException as error:
            self._pool.put(self._connection, error)
            raise
        self._pool.put(self._connection)


@dataclass
class Manager:
    """A route's function whose context manager commits on exit, such as SQLAlchemy's Session.begin."""

    open: Callable[[], Any]
    can_lock: bool = True
    """It becomes false when a request finds that the function's data layer needs a durable claim."""

    def find_committer(self) -> Committer:
        if isinstance(getattr(self.open, "__self__", None), SuppliedPool):
            return Committer.DRIVER
        is_pool = inspect.ismethod(self.open) and self.open.__module__.startswith("psycopg_pool.")
        return Committer.GUARD if is_pool else Committer.APPLICATION


def _is_own_transaction(tx: Any) -> bool:
    """The guard may end only a transaction that began for this request. Without a pool, it may belong to a test."""
    if hasattr(tx, "pgconn"):
        return bool(getattr(tx, "_pool", None)) and (tx._num_transactions == 1 or not (tx._num_transactions or tx.autocommit))
    return hasattr(tx, "fetchrow") and hasattr(tx, "_holder") and bool(tx.is_in_transaction())


class ManagedTransaction(_OpenedTransaction):
    def __init__(self, manager: Manager, claim_timeout: float) -> None:
        self._manager, self._timeout, self._exit = manager, claim_timeout, AsyncExitStack()

    async def read_schema(self, database: Database) -> str:
        return await _retry(self._read_schema, self._timeout)

    async def _read_schema(self) -> str:
        """Takes a transaction of its own, because the handler's must begin after the claim."""
        await self._open()
        try:
            with report_full_pool():
                if not hasattr(self._tx, "scalar"):
                    return str((await fetch(self._tx, CONTRACT["statements"]["current_schema"], ()))[0])
                from ._watched import read_managed_schema

                name, translation = await read_managed_schema(self._tx)
        finally:
            await self._leave(RollbackError())
        self.note_translation(translation)
        return name + translation

    async def _open(self) -> None:
        with report_full_pool():
            self._tx = await self._exit.enter_async_context(enter(self._manager.open()))

    async def _leave(self, error: BaseException | None) -> None:
        with suppress(RollbackError):
            async with self._exit:
                if error:
                    raise RollbackError from error

    async def _begin(self) -> None:
        await self._open()
        try:
            with report_full_pool():  # a session connects only now
                await fetch(self._tx, *SEAL)
        except BaseException as error:
            await self._leave(error)
            raise

    async def _enter(self, lock: KeyLock) -> Row | None:
        if not self._manager.can_lock:
            return None
        await self._open()
        self._holder = self._choose_holder(lock)
        if self._holder:
            with report_full_pool():
                row = await self._holder.take()
            self.note_translation(lock.schema_suffix)
            return row
        self._manager.can_lock = False
        await self._leave(RollbackError())
        return None

    def _choose_holder(self, lock: KeyLock) -> Holder | None:
        if hasattr(self._tx, "scalar"):
            from ._watched import ManagedHolder

            holder = ManagedHolder(self._tx, lock, self._leave)
            return holder if holder.is_supported() else None
        if _is_own_transaction(self._tx):
            return DriverHolder(open_wire(self._tx), self._manager.find_committer(), lock, self._leave)
        return None

    def _lend(self) -> Any:
        return _Loan(self._tx, bool(self._holder)) if hasattr(self._tx, "pgconn") else self._tx  # asyncpg's pool lends in this way itself

    async def _commit(self, close: Call | None) -> Commit:
        with suppress(RollbackError):
            async with self._exit:
                await fetch(self._tx, *UNSEAL)
                if close and (await fetch(self._tx, *close))[0] != "completed":
                    raise RollbackError
            return Commit.REPORTED
        return Commit.FAILED

    async def rollback(self) -> None:
        self._recall()
        await self._leave(RollbackError())
