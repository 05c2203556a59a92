"""Implements transaction=True: the claim and the handler's transaction both use one connection from the guard's pool."""

from contextlib import suppress

from .._claims.claim import Claim
from .._claims.key import Key
from .._claims.row import claim_here
from .._claims.transaction import Ending, Transaction
from .._core.private import mark_asyncpg_transaction, require_members
from .._core.threads import is_in_loop
from .._postgres.database import Database
from .._postgres.deadline import Deadline
from .._postgres.drivers import Asyncpg, Link, Psycopg
from .._postgres.statements import SEAL, UNSEAL, Call, Row
from .loan import Opening, lend, recall

# The same reset that asyncpg's own pool runs.
_ASYNCPG_RESET = "; SELECT pg_catalog.pg_advisory_unlock_all(); CLOSE ALL; UNLISTEN *; RESET ALL"


class PooledTransaction(Transaction):
    _claim: Claim
    closing_state = "committing"

    def __init__(self, database: Database) -> None:
        self._pool, self._timeout = database.get_pool(serves_handlers=True), database.claim_timeout
        self._link: Link | None = None

    def was_used(self) -> bool:
        return self._claim._took_tx

    async def _take(self, deadline: Deadline) -> Link:
        link = self._link = self._link or await self._pool.take(deadline, serves_handlers=True)
        if link.copy_error and not (isinstance(link, Psycopg) and link.is_blocking != is_in_loop()):
            link.is_broken = True  # the handler expects another API of claim.tx
            self._put_back()
            raise link.copy_error
        return link

    def _put_back(self) -> None:
        if link := self._link:
            self._link = None
            self._pool.put(link)

    async def claim(self, key: Key) -> Row:
        link, row = await self._take(key.deadline), ("",)
        key.close_beside = self._pool.commit
        try:
            row = await claim_here(key, link.commit)
            return row
        finally:
            if row[0] != "claimed":
                self._put_back()

    async def start(self, claim: Claim) -> None:
        deadline = Deadline(self._timeout)
        link = await deadline.repeat(lambda: self._begin(deadline))
        if isinstance(link, Asyncpg):
            mark_asyncpg_transaction(link.raw, True)
        self._claim, claim.tx = claim, lend(link.raw, Opening(link))

    async def _begin(self, deadline: Deadline) -> Link:
        link = await self._take(deadline)
        try:
            if isinstance(link, Asyncpg):
                require_members("asyncpg transaction")
            await link.execute("BEGIN; " + SEAL)
        except BaseException:
            link.is_broken = True
            self._put_back()
            raise
        return link

    async def commit(self, close: Call | None) -> Ending:
        recall(self._claim._tx)
        link = self._link
        assert link
        try:
            # If the connection is idle, the handler has ended the guard's transaction. Fail, so that the response is
            # not stored without the handler's writes. A handler that went on to begin a new transaction passes this
            # check, but makes the UNSEAL statement below fail.
            if link.is_idle():
                await self._end(link, "ROLLBACK")
                return Ending.FAILED
            with link.watch_standby() as warnings:
                await self._end(link, UNSEAL + "; COMMIT", close)
            return Ending.REPORTED if warnings else Ending.CONFIRMED
        except Exception:
            with suppress(Exception):
                await self._end(link, "ROLLBACK")
            raise
        finally:
            self._put_back()

    async def rollback(self) -> None:
        recall(self._claim._tx)
        assert self._link
        try:
            await self._end(self._link, "ROLLBACK")
        finally:
            self._put_back()

    async def _end(self, link: Link, script: str, close: Call | None = None) -> None:
        if isinstance(link, Asyncpg):
            mark_asyncpg_transaction(link.raw, False)
            script += _ASYNCPG_RESET
        link.is_broken = True  # stays set if the script is interrupted
        await (link.commit_with(close, script) if close else link.execute(script))
        link.is_broken = False
