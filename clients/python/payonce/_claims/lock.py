"""Claims a key with a lock, if the handler's transaction would not see a new row or belongs to a test."""

from contextlib import suppress

from .._postgres.deadline import FINISH_TIMEOUT, Deadline
from .._postgres.drivers import Link, quote_name
from .._postgres.pool import Pool
from .._postgres.statements import Call, Row
from .key import Commit, Fetch, Key, KeyClaim


async def lock_inside(key: Key, fetch: Fetch) -> Row:
    """Claims the key inside a test's transaction, so that the claim rolls back with the test."""
    await key.resolve_name(fetch)
    return LockClaim(key, inside=fetch).accept(await fetch(_build_enter(key)))


async def lock_apart(key: Key) -> Row:
    """Claims the key with a lock that one of the guard's connections holds until the claim is released.

    This is needed if the handler's transaction already has its snapshot, because it would not see a committed row.
    """
    await key.resolve_name(lambda call: key.commit_apart(call, key.deadline))
    pool = key.database.get_pool(serves_handlers=True)
    link = await pool.take(key.deadline, serves_handlers=True)
    claim, role = LockClaim(key, holder=(pool, link)), key.role or link.role

    async def enter() -> Row:
        # An earlier attempt may still be committing the key's row, although it no longer holds the key's lock. At READ
        # COMMITTED, the SQL function enter_request looks for that row with a SELECT, which could miss it. At REPEATABLE
        # READ, the function tries an INSERT instead, which waits for the earlier commit.
        script = "BEGIN ISOLATION LEVEL REPEATABLE READ; SET LOCAL idle_in_transaction_session_timeout = "
        script += str(int(key.options.lease * 2000) + 10_000)
        await link.execute(script + (f"; SET LOCAL ROLE {quote_name(role)}" if role else ""))
        row = await link.fetch(_build_enter(key))
        if row[0] != "claimed":
            await link.execute("COMMIT")  # the commit waits until the standby has the response to replay
        return row

    try:
        return claim.accept(await link.confirm(enter(), key.deadline))
    finally:
        key.deadline.sent = 0  # a lock ends with its transaction, so there is no claim to cancel
        if not claim.ticket:
            await claim.release()


def _build_enter(key: Key) -> Call:
    args = (key.scope, key.name, *key.request, key.previous_hash, key.options.lease, key.options.ttl, key.schema)
    return key.statements["enter_in_schema"], args


class LockClaim(KeyClaim):
    def __init__(self, key: Key, inside: Fetch | None = None, holder: tuple[Pool, Link] | None = None) -> None:
        self._key, self._inside, self._holder, self.ticket = key, inside, holder, ""

    def accept(self, row: Row) -> Row:
        key = self._key
        self.ticket, key.recovered, key.downstream_key = row[4:7]
        key.held = self
        return row

    async def release(self) -> None:
        if self._holder:
            (pool, link), self._holder = self._holder, None
            try:
                if not (link.is_broken or link.is_idle()):
                    with suppress(Exception):
                        await link.limit(link.execute("ROLLBACK"), Deadline(FINISH_TIMEOUT))
            finally:
                pool.put(link)

    def _build_call(self, name: str, *args: object) -> Call:
        key = self._key
        settings = (key.previous_hash, key.options.lease, key.options.ttl)
        return key.statements[name], (key.scope, key.name, self.ticket, *key.request, *args, *settings)

    def build_record(self, has_effects: bool) -> Call:
        return self._build_call("record_claim", has_effects)

    def build_close(self, result: Row) -> Call:
        return self._build_call("store", *result, False)  # a 408 is not stored

    async def close(self, call: Call, commit_here: Commit | None) -> Row:
        if self._inside:
            return await self._inside(call)
        return await self._key.record(call, self._commit_with_lock if self._holder else commit_here)

    async def _commit_with_lock(self, call: Call, deadline: Deadline) -> Row:
        assert self._holder
        try:
            return await self._holder[1].commit(call, deadline)
        except Exception:
            await self.release()
            raise
