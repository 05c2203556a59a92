"""Claims a key with a row that is committed before the handler runs. This is the normal kind of claim."""

from contextlib import suppress

from .._core.errors import NO_PRIVILEGE, get_sqlstate
from .._core.threads import drive, run_in_thread
from .._postgres.deadline import FINISH_TIMEOUT, Deadline
from .._postgres.statements import Call, Row
from .key import Commit, Key, KeyClaim
from .lease import Lease

_MAX_EXTENSIONS = 30
_MAX_RENEWALS = 27  # the last one comes after nine leases, and holds the key for the tenth


async def claim_here(key: Key, commit: Commit, suffix: str = "") -> Row:
    """Claims the key on one of the application's connections, and stores that connection's current schema with it.

    suffix is appended to the stored schema name. It identifies any other setting that decides which tables the handler
    uses, such as SQLAlchemy's schema_translate_map.
    """
    try:
        await key.resolve_name(lambda call: commit(call, key.deadline))
        row = await commit((key.statements["open_under"], (suffix, *_list_open_args(key), key.note)), key.deadline)
    except Exception as error:
        if get_sqlstate(error) == NO_PRIVILEGE:  # claim_key will retry on the guard's own connections
            with suppress(Exception):
                key.schema = (await commit((key.statements["current_schema"], ()), key.deadline))[0] + suffix
        raise
    key.set_surroundings(*row[-2:])
    return _accept(key, row)


async def claim_apart(key: Key) -> Row:
    """Claims the key on one of the guard's own connections."""
    key.claims_apart = True
    await key.resolve_name(lambda call: key.commit_apart(call, key.deadline))
    call = (key.statements["claim"], (*_list_open_args(key), key.schema, key.note))
    return _accept(key, await key.commit_apart(call, key.deadline))


def _list_open_args(key: Key) -> Row:
    options = key.options
    settings = (options.recovers, key.is_transactional, options.lease, options.ttl)
    return (key.scope, key.name, *key.request, key.previous_hash, key.token, *settings)


def _accept(key: Key, row: Row) -> Row:
    fence, took_over, key.downstream_key, key.recovered, key.first_attempt_at, key.was_in_doubt = row[4:10]
    key.held = RowClaim(key, fence, took_over)
    return row


class RowClaim(KeyClaim):
    def __init__(self, key: Key, fence: str, took_over: bool) -> None:
        self._key, self._fence, self._took_over = key, fence, took_over
        self._holder = (key.scope, key.name, fence)
        self._lease: Lease | None = None

    def start_renewing(self) -> None:
        times = _MAX_RENEWALS if self._key.is_transactional else _MAX_EXTENSIONS
        self._lease = Lease(self._key.options.lease, times, self._renew)

    async def _renew(self, is_home: bool) -> None:
        """Renews the lease. With a transaction, that must not update the key's row, as extend_request does.

        Above READ COMMITTED, such an update would make the handler's commit fail.
        """
        key = self._key
        name = "renew" if key.is_transactional else "extend_request"
        lease, timeout = key.options.lease, key.database.claim_timeout
        for_opening = min(lease / 2, FINISH_TIMEOUT)  # a new connection may have to pass a silent host
        if is_home and key.renew_beside:
            with suppress(Exception):
                deadline = Deadline(timeout, for_opening)
                await key.renew_beside((key.statements[name], (*self._holder, lease)), deadline, key.role)
                return
        work = key.try_call(name, (self._fence, lease), timeout, for_opening=for_opening)
        if key.database.supplied and not is_home:  # that pool works only in its own loop, so wait for it
            await run_in_thread(drive, work)
        else:
            await work

    def stop_renewing(self) -> None:
        if self._lease:
            self._lease.stop()

    async def release(self) -> None:
        self.stop_renewing()

    def build_record(self, has_effects: bool) -> Call:
        return self._key.statements["record_commit" if has_effects else "hold_request"], self._holder

    def build_close(self, result: Row) -> Call:
        key, options = self._key, self._key.options
        statement = key.statements["close_here" if key.is_transactional else "close_request"]
        settings = (options.recovers, False, options.ttl, key.schema)  # a 408 is not stored
        return statement, (*self._holder, self._took_over, *key.request, *result, *settings)

    def build_success(self, result: Row) -> Call:
        status, headers, body, _, state = result
        return self._key.statements["complete"], (*self._holder, status, headers, body, state == "committing")

    async def close(self, call: Call, commit_here: Commit | None) -> Row:
        if self._lease and not self._key.is_transactional:
            await self._lease.drain()  # a running extension could renew the lease of an abandoned key
        return await self._key.record(call, commit_here)
