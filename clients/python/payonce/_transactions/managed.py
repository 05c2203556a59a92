"""Implements transaction=function. The application's context manager provides the transaction and the connection for the claim."""

import inspect
from collections.abc import Callable
from contextlib import AsyncExitStack, nullcontext, suppress
from typing import Any

from .._claims.claim import Claim
from .._claims.key import Commit, Key
from .._claims.lock import lock_inside
from .._claims.row import claim_apart, claim_here
from .._claims.transaction import Ending, RollbackError, Transaction
from .._core.errors import report_full_pool
from .._core.threads import enter, is_in_loop
from .._postgres.deadline import Deadline
from .._postgres.drivers import Link
from .._postgres.pool import SuppliedPool
from .._postgres.spares import commit_on_twin
from .._postgres.statements import SEAL, UNSEAL, Call, Row, fetch
from .loan import Opening, recall
from .provided import Provided
from .schema import read_surroundings


class ManagedTransaction(Transaction):
    _claim: Claim
    advice = "; a function given as transaction= must commit on exit"

    def __init__(self, function: Callable[[], Any], claim_timeout: float) -> None:
        self._function, self._timeout, self._exit = function, claim_timeout, AsyncExitStack()
        self._manager: Any = None  # the context manager, once created and until it is entered
        self._provided: Provided | None = None
        self._is_blocking: bool | None = None
        self._claims_here = False
        self._is_trusted = inspect.ismethod(function) and function.__name__ in ("begin", "connection") and (
            isinstance(function.__self__, SuppliedPool) or function.__module__.startswith(("psycopg_pool.", "sqlalchemy."))
        )
        """True if transaction= was given a method that is known to commit on exit, such as engine.begin or pool.connection.

        Only methods of psycopg_pool, SQLAlchemy and SuppliedPool count. Any other function could hide a rollback, or not commit at all.
        """

    def is_blocking(self) -> bool:
        if self._is_blocking is None:
            with suppress(Exception):  # _open calls the function again, and the attempt reports the error then
                self._manager = self._function()
            self._is_blocking = not hasattr(self._manager, "__aenter__")
        return self._is_blocking

    def reserve_for_job(self, is_async: bool) -> None:
        if hasattr(self._function, "__enter__") or hasattr(self._function, "__aenter__"):
            raise TypeError("transaction takes a function such as Session.begin, not the result of calling it")
        if self.is_blocking() and hasattr(self._manager, "scalar"):
            self._manager.close()
        if hasattr(self._manager, "scalar"):
            raise TypeError("the function given as transaction must commit on exit, as Session.begin and engine.begin do")
        if self._manager is not None:
            self._require_kind(is_async)

    def was_used(self) -> bool:
        return self._claim._took_tx

    async def _open(self, deadline: Deadline | None = None) -> Provided:
        if not self._provided:
            manager, self._manager, remaining = self._manager, None, deadline.get_remaining() if deadline else 0
            try:
                tx = await self._exit.enter_async_context(enter(self._function() if manager is None else manager))
                if hasattr(tx, "scalar"):
                    from .provided_layer import connect_provided

                    self._provided = await connect_provided(tx)
                else:
                    self._provided = Provided(tx)
            except BaseException as error:
                await self._leave(error)
                report_full_pool(error)
                raise
            if deadline:
                deadline.set_remaining(remaining)
        return self._provided

    async def _leave(self, error: BaseException | None) -> None:
        provided, self._provided = self._provided, None
        if provided:
            provided.recall()
        with suppress(RollbackError):
            async with self._exit:
                if error:
                    raise RollbackError from error

    async def claim(self, key: Key) -> Row:
        provided, row = await self._open(key.deadline), ("",)
        try:
            key.renew_beside = self._renew_on_twin if provided.link else None
            provided.choose_database(key)
            suffix, link = self.note_translation(provided.suffix), provided.link
            if link and not provided.is_in_test and (self._can_commit_directly(provided, link) or link.is_blocking != is_in_loop()):
                self._claims_here = True
                row = await claim_here(key, self._commit_call, suffix)
            else:
                await read_surroundings(key, provided.fetch, suffix, may_query=True)
                if provided.is_in_test and key.may_lock:
                    row = await lock_inside(key, provided.fetch)
                else:
                    await self._leave(RollbackError())  # roll back, because the handler's transaction must begin after the claim
                    row = await claim_apart(key)
            return row
        finally:
            if row[0] != "claimed":
                await self._leave(RollbackError())

    async def _renew_on_twin(self, call: Call, deadline: Deadline, role: str | None) -> Row:
        """Renews in the handler's database, which may not be the guard's, even if its pool is full."""
        if not self._provided:
            raise ConnectionError("the handler has no connection")
        return await commit_on_twin(self._provided.tx, call, deadline, role)

    def _can_commit_directly(self, provided: Provided, link: Link) -> bool:
        return link.is_idle() or self._is_trusted or provided.is_own_transaction

    async def _commit_call(self, call: Call, deadline: Deadline) -> Row:
        """Runs and commits one of the guard's SQL calls, on a connection from the application's transaction= function.

        That function may have begun a transaction and run SET LOCAL. The commit discards those settings, but the handler needs them.
        So if a transaction was open, this method gives the connection back. The guard then calls the function again for the handler.
        """
        provided = await self._open(deadline)
        link = provided.link
        assert link

        async def commit_by_leaving() -> Row:
            row = await link.fetch(call)
            await self._leave(None)
            return row

        is_kept = False
        try:
            if not self._can_commit_directly(provided, link):
                return await link.confirm(commit_by_leaving(), deadline)
            was_idle, row = link.is_idle(), await provided.commit(link, call, deadline)
            is_kept = was_idle
            return row
        finally:
            if not is_kept:
                await self._leave(RollbackError())

    def find_commit(self) -> Commit | None:
        return self._commit_alone if self._claims_here else None

    async def _commit_alone(self, call: Call, deadline: Deadline) -> Row:
        try:
            return await self._commit_call(call, deadline)
        finally:
            await self._leave(RollbackError())

    async def start(self, claim: Claim) -> None:
        self._claim, claim.tx = claim, await Deadline(self._timeout).repeat(self._begin)

    async def _begin(self) -> Any:
        provided = await self._open()
        opening = Opening(provided.link) if provided.link and provided.link.is_idle() and not provided.is_in_test else None
        try:
            await fetch(provided.tx, SEAL, ())
        except BaseException as error:
            await self._leave(error)
            raise
        return provided.lend(opening)

    async def commit(self, close: Call | None) -> Ending:
        recall(self._claim._tx)
        provided = self._provided
        assert provided
        provided.recall()
        link = None if provided.is_in_test else provided.link
        try:
            await fetch(provided.tx, UNSEAL, ())
            if close and (await (link.fetch(close) if link else fetch(provided.tx, *close)))[0] != "completed":
                raise RollbackError
        except BaseException as error:
            await self._leave(error)
            if isinstance(error, RollbackError):
                return Ending.FAILED
            raise
        # PostgreSQL sends a warning if its wait for the synchronous standby is cancelled. Do not listen for it on a connection from
        # asyncpg's pool, because the pool takes the connection back before the guard can remove its listener.
        is_watched = self._is_trusted and not provided.is_from_asyncpg_pool
        with link.watch_standby() if link and is_watched else nullcontext(["unknown"]) as warnings:
            await self._leave(None)
        return Ending.REPORTED if warnings and not provided.is_in_test else Ending.CONFIRMED

    async def rollback(self) -> None:
        recall(self._claim._tx)
        await self._leave(RollbackError())
