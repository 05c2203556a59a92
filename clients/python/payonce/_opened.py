"""Transactions that the guard opens for a handler. A seal makes the handler's own commit fail."""

import asyncio
import inspect
from abc import abstractmethod
from collections.abc import Callable
from contextlib import AsyncExitStack, suppress
from functools import cache
from importlib import import_module
from time import monotonic
from types import MethodType
from typing import Any

from ._attempt import Commit, Transaction
from ._claim import Claim
from ._database import CLAIM_TIMEOUT, Database
from ._drivers import Asyncpg, Connection
from ._errors import BusyError, is_named, is_transient
from ._transaction import Call, enter, fetch


class _Loan:
    """A pooled connection that stops working when its request ends, so that a late write cannot join another request's transaction."""

    def __init__(self, connection: Any) -> None:
        vars(self).update(_payonce_connection=connection, _payonce_class=type(connection))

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


class _OpenedTransaction(Transaction):
    _claim: Claim

    def __init__(self, database: Database) -> None:
        self._database = database

    @abstractmethod
    async def _begin(self) -> Any:
        """Returns what becomes claim.tx."""

    async def start(self, claim: Claim) -> None:
        self._claim, deadline, pause = claim, monotonic() + CLAIM_TIMEOUT, 0.001
        while True:
            try:
                claim.tx = await self._begin()
                return
            except Exception as error:
                if is_named(error, "TimeoutError", "PoolTimeout"):  # the claim has just shown that the database works
                    raise BusyError("no connection for the handler's transaction became free in time") from error
                if not is_transient(error) or monotonic() >= deadline:
                    raise
            await asyncio.sleep(pause)  # after a restart, every idle connection fails once
            pause = min(pause * 1.5, 0.1)

    def _recall(self) -> None:
        self.used = self._claim._took_tx
        if isinstance(self._claim._tx, _Loan):
            vars(self._claim._tx)["_payonce_connection"] = None


class PooledTransaction(_OpenedTransaction):
    """transaction=True, on a connection of the guard's."""

    _connection: Connection

    async def _begin(self) -> Any:
        self._pool = self._database.get_pool()
        await self._pool.reserve()
        self._connection = await self._pool.take()
        try:
            await self._connection.begin("BEGIN; " + self._database.statements["seal"])
        except BaseException as error:
            self._pool.put(self._connection, error)
            raise
        return (_define_asyncpg_loan() if isinstance(self._connection, Asyncpg) else _Loan)(self._connection.raw)

    async def commit(self, close: Call | None) -> Commit:
        self._recall()
        connection = self._connection
        try:
            # Outside a transaction, close would commit by itself. In a later one, unseal fails.
            may_commit = not connection.is_idle() and (not close or (await connection.fetch(*close))[0] == "completed")
            await connection.end(self._database.statements["unseal"] + "; COMMIT" if may_commit else "ROLLBACK")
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


class _RollbackError(Exception):
    """Makes the application's context manager roll back."""


class ManagedTransaction(_OpenedTransaction):
    """A context manager of the application's that commits on exit, such as SQLAlchemy's Session.begin."""

    def __init__(self, database: Database, begin: Callable[[], Any]) -> None:
        super().__init__(database)
        self._open = begin

    async def _begin(self) -> Any:
        async with AsyncExitStack() as stack:
            self._tx = await stack.enter_async_context(enter(self._open()))
            await fetch(self._tx, self._database.statements["seal"], ())
            self._exit = stack.pop_all()
        return _Loan(self._tx) if hasattr(self._tx, "pgconn") else self._tx  # asyncpg's pool lends in this way itself

    async def commit(self, close: Call | None) -> Commit:
        self._recall()
        with suppress(_RollbackError):
            async with self._exit:
                await fetch(self._tx, self._database.statements["unseal"], ())
                if close and (await fetch(self._tx, *close))[0] != "completed":
                    raise _RollbackError
            return Commit.REPORTED
        return Commit.FAILED

    async def rollback(self) -> None:
        self._recall()
        with suppress(_RollbackError):
            async with self._exit:
                raise _RollbackError
