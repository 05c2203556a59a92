"""The calls that claim one request's key and end that claim."""

import os
import threading
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

from .._core.errors import BusyError, get_sqlstate, is_key_locked, is_transient, log
from .._core.http import Request
from .._core.threads import drive, run_in_thread, sleep, spawn
from .._postgres.database import Database
from .._postgres.deadline import FINISH_TIMEOUT, Deadline
from .._postgres.drivers import Link, quote_name
from .._postgres.pool import Pool
from .._postgres.spares import Spare
from .._postgres.statements import Call, Row
from .lease import Lease
from .options import Options

Commit = Callable[[Call, Deadline], Awaitable[Row]]
"""Runs and commits one call on one of the application's connections."""
Fetch = Callable[[Call], Awaitable[Row]]
_CANCEL_TIMEOUT = 60.0
# The first pause lets a blocked claim hit its lock timeout. The second is for a claim that the network delivers late.
_CANCEL_PAUSES = (0.5, 4.5)
_MAX_EXTENSIONS = 30
_MAX_RENEWALS = 27  # the last one comes after nine leases, and holds the key for the tenth
_NO_PRIVILEGE = "42501"
_cancellations = threading.Semaphore(100)  # limits threads in an outage; a claim that is not cancelled ends with its lease


class Key:
    """Claims one key and ends that claim.

    There are four ways to claim. Each tries once, and returns the outcome, status, headers and body.
    - claim_here commits a row on the application's connection, before the handler runs.
    - claim_apart does the same on one of the guard's connections.
    - lock_inside takes a lock inside a test's transaction.
    - lock_apart takes a lock on one of the guard's connections. It is used if the handler's transaction would not see a new row.
    """

    def __init__(self, options: Options, scope: str, name: str, request: Request, is_transactional: bool) -> None:
        self.given_database: Database = options.database
        self.database = options.database
        """The guard's own pool, for calls that do not use the application's connection.

        If the route's transaction is in another database, this may be replaced with a pool for that database before the claim.
        """
        self.deadline = Deadline(options.database.claim_timeout)
        self.may_lock = not (options.recovers or options.durable_claim or request.note)
        self.recovered, self.downstream_key = False, ""
        self.first_attempt_at, self.was_in_doubt, self.note = 0.0, False, request.note
        self._options, self._statements, self._is_transactional = options, options.database.statements, is_transactional
        self._name, self._request, self._previous_hash = (scope, name), (request.target, request.hashes[0]), request.hashes[1]
        self._token, self._fence, self._took_over, self._ticket = os.urandom(16), "", False, ""
        self._may_be_repeated = request.may_repeat_key
        self._schema: str | None = None
        self._role: str | None = None
        self._inside: Fetch | None = None
        self._claims_apart = False
        self._holder: tuple[Pool, Link] | None = None
        self._lease: Lease | None = None
        self.renew_beside: Spare | None = None
        """Where a renewal is tried before the guard's pool. It must not wait for a connection that a handler holds."""
        self.close_beside: Spare | None = None
        """Where the response is recorded if the guard's pool fails."""

    @property
    def name(self) -> str:
        return self._name[1]

    async def _resolve_name(self, fetch: Fetch) -> None:
        """Replaces a header that repeats one key with that key. The SQL decides, because it sees the stored keys."""
        if self._may_be_repeated:
            sent = self.deadline.sent
            try:
                [name] = await fetch((self._statements["resolve_key"], self._name))
            finally:
                self.deadline.sent = sent  # this statement was not a claim, so it needs no cancelling
            self._name, self._may_be_repeated = (self._name[0], name), False

    async def claim(self, try_once: Callable[[], Awaitable[Row]]) -> Row:
        """Repeats try_once until the deadline.

        A claim that got no reply may still have committed. It is cancelled, so that a retry need not wait for the lease.
        """
        answered = 0
        try:
            try:
                row = await self.deadline.repeat(try_once)
            except Exception as error:
                if get_sqlstate(error) != _NO_PRIVILEGE or not self._is_transactional:
                    raise
                # The application's connection lacks permission to call the guard's SQL, perhaps because the handler gets its privileges
                # later with SET ROLE. Claim on the guard's own connections instead.
                self.database, self.deadline, self._role = self.given_database, Deadline(self.deadline.seconds), None
                self.renew_beside = self.close_beside = None
                row = await self.deadline.repeat(self.claim_apart)
            answered = 1 if row[0] == "conflict" else self.deadline.sent
            if row[0] == "claimed" and not self._ticket:
                times = _MAX_RENEWALS if self._is_transactional else _MAX_EXTENSIONS
                self._lease = Lease(self._options.lease, times, self._renew)
            return row
        except Exception as error:
            answered = is_key_locked(error) or not (is_transient(error) or isinstance(error, BusyError))
            raise
        finally:
            if self.deadline.sent > answered and _cancellations.acquire(blocking=False):
                spawn(self._cancel())

    async def _cancel(self) -> None:
        try:
            for pause in _CANCEL_PAUSES:
                await sleep(pause)
                # If claims use the guard's pool, leave the connection to them: on a busy machine they time out while opening their own.
                await self._try_call("cancel", (*self._name, self._token), _CANCEL_TIMEOUT, is_brief=not self._claims_apart)
        finally:
            _cancellations.release()

    def _list_open_args(self) -> Row:
        options = self._options
        settings = (options.recovers, self._is_transactional, options.lease, options.ttl)
        return (*self._name, *self._request, self._previous_hash, self._token, *settings)

    def _accept_row(self, row: Row) -> Row:
        self._fence, self._took_over, self.downstream_key, self.recovered = row[4:8]
        self.first_attempt_at, self.was_in_doubt = row[8:10]
        return row

    async def claim_here(self, commit: Commit, suffix: str = "") -> Row:
        """Claims the key on one of the application's connections, and stores that connection's current schema with the key.

        suffix is appended to the stored schema name. It identifies any other setting that decides which tables the handler uses, such as
        SQLAlchemy's schema_translate_map.
        """
        try:
            await self._resolve_name(lambda call: commit(call, self.deadline))
            call = (self._statements["open_under"], (suffix, *self._list_open_args(), self.note))
            row = await commit(call, self.deadline)
        except Exception as error:
            if get_sqlstate(error) == _NO_PRIVILEGE:  # claim() will retry on the guard's own connections
                with suppress(Exception):
                    self._schema = (await commit((self._statements["current_schema"], ()), self.deadline))[0] + suffix
            raise
        self.set_surroundings(*row[-2:])
        return self._accept_row(row)

    def set_surroundings(self, schema: str, role: str) -> None:
        self._schema, self._role = schema, None if role == "none" else role

    async def claim_apart(self) -> Row:
        """Claims the key on one of the guard's own connections."""
        self._claims_apart = True
        await self._resolve_name(lambda call: self._commit(call, self.deadline))
        call = (self._statements["claim"], (*self._list_open_args(), self._schema, self.note))
        return self._accept_row(await self._commit(call, self.deadline))

    async def _commit(self, call: Call, deadline: Deadline) -> Row:
        return await self.database.commit(call, deadline, self._role)

    def _build_enter(self) -> Call:
        args = (*self._name, *self._request, self._previous_hash, self._options.lease, self._options.ttl, self._schema)
        return self._statements["enter_in_schema"], args

    def _accept_lock(self, row: Row) -> Row:
        self._ticket, self.recovered, self.downstream_key = row[4:7]
        return row

    async def lock_inside(self, fetch: Fetch) -> Row:
        """Claims the key inside a test's transaction, so that the claim rolls back with the test."""
        self._inside = fetch
        await self._resolve_name(fetch)
        return self._accept_lock(await fetch(self._build_enter()))

    async def lock_apart(self) -> Row:
        """Claims the key by taking a lock, instead of by committing a row.

        This is needed if the handler's transaction already has its snapshot, because it would not see that row.
        One of the guard's connections holds the lock until release is called.
        """
        await self._resolve_name(lambda call: self._commit(call, self.deadline))
        pool = self.database.get_pool(serves_handlers=True)
        link = await pool.take(self.deadline, serves_handlers=True)
        self._holder, role = (pool, link), self._role or link.role

        async def enter() -> Row:
            # An earlier attempt may still be committing the key's row, although it no longer holds the key's lock. At READ COMMITTED, the
            # SQL function enter_request looks for that row with a SELECT, which could miss it. At REPEATABLE READ, the function tries an
            # INSERT instead, which waits for the earlier commit.
            script = "BEGIN ISOLATION LEVEL REPEATABLE READ; SET LOCAL idle_in_transaction_session_timeout = "
            script += str(int(self._options.lease * 2000) + 10_000)
            await link.execute(script + (f"; SET LOCAL ROLE {quote_name(role)}" if role else ""))
            row = await link.fetch(self._build_enter())
            if row[0] != "claimed":
                await link.execute("COMMIT")  # the commit waits until the standby has the response to replay
            return row

        try:
            row = self._accept_lock(await link.confirm(enter(), self.deadline))
        finally:
            self.deadline.sent = 0  # a lock ends with its transaction, so there is no claim to cancel
            if not self._ticket:
                await self.release()
        return row

    async def release(self) -> None:
        """Stops renewing the lease, or releases the lock that lock_apart took and puts its connection back."""
        self.stop_renewing()
        if self._holder:
            (pool, link), self._holder = self._holder, None
            try:
                if not (link.is_broken or link.is_idle()):
                    with suppress(Exception):
                        await link.limit(link.execute("ROLLBACK"), Deadline(FINISH_TIMEOUT))
            finally:
                pool.put(link)

    async def _renew(self, is_home: bool) -> None:
        """Renews the lease. With a transaction, that must not update the key's row, as extend_request does.

        Above READ COMMITTED, such an update would make the handler's commit fail.
        """
        name = "renew" if self._is_transactional else "extend_request"
        args, timeout = (*self._name, self._fence, self._options.lease), self.database.claim_timeout
        if is_home and self.renew_beside:
            with suppress(Exception):
                await self.renew_beside((self._statements[name], args), Deadline(timeout), self._role)
                return
        if self.database.supplied and not is_home:  # that pool works only in its own loop, so wait for it
            await run_in_thread(drive, self._try_call(name, args, timeout))
        else:
            await self._try_call(name, args, timeout)

    def report_doubt(self, reason: str) -> None:
        fields = {"key": self._name[1], "downstream_key": self.downstream_key}  # the scope may be a secret
        message = "an idempotency key is in doubt, because %s: key=%r downstream_key=%s"
        log.warning(message, reason, *fields.values(), extra={"payonce_doubt": fields})

    def stop_renewing(self) -> None:
        if self._lease:
            self._lease.stop()

    async def _try_call(self, name: str, args: Row, timeout: float, is_brief: bool = True) -> None:
        call, deadline = (self._statements[name], args), Deadline(timeout)

        async def try_once() -> Row:
            # Split a long wait into several tries. Otherwise dead connections could fill the pool for all that time.
            longest = max(FINISH_TIMEOUT, self.database.claim_timeout)
            limit = Deadline(longest) if deadline.get_remaining() > longest else deadline
            return await self.database.commit(call, limit, self._role, is_brief)

        try:
            await deadline.repeat(try_once)
        except Exception as error:
            log.warning("the statement %r failed for an idempotency key: %s", name, error)

    def build_record(self, has_effects: bool) -> Call:
        """Returns the SQL call to run before a commit that the handler makes itself.

        The call checks that this attempt still holds the key, and blocks takeovers until the transaction ends.
        """
        if not self._ticket:
            return self._statements["record_commit" if has_effects else "hold_request"], (*self._name, self._fence)
        settings = (self._previous_hash, self._options.lease, self._options.ttl)
        return self._statements["record_claim"], (*self._name, self._ticket, *self._request, has_effects, *settings)

    def build_close(self, result: Row) -> Call:
        """Builds the call that records the response. result holds its SQL arguments from p_status to p_transaction."""
        options = self._options
        if self._ticket:
            settings = (options.store_408, self._previous_hash, options.lease, options.ttl)
            return self._statements["store"], (*self._name, self._ticket, *self._request, *result, *settings)
        claim = (*self._name, self._fence, self._took_over, *self._request)
        statement = self._statements["close_here" if self._is_transactional else "close_request"]
        return statement, (*claim, *result, options.recovers, options.store_408, options.ttl, self._schema)

    def build_success(self, result: Row) -> Call:
        """Like build_close, but shorter. It is for a success inside the handler's transaction, or without one.

        The call returns only an outcome. Unless that is "completed", the call from build_close must follow.
        """
        if self._ticket:
            return self.build_close(result)
        status, headers, body, _, state = result
        return self._statements["complete"], (*self._name, self._fence, status, headers, body, state == "committing")

    async def close(self, call: Call, commit_here: Commit | None) -> Row:
        """Commits a call from build_close outside the handler's transaction. If that fails, it is retried on the guard's pool."""
        if self._lease and not self._is_transactional:
            await self._lease.drain()  # a running extension could renew the lease of an abandoned key
        if self._inside:
            return await self._inside(call)
        if first := self._holder[1].commit if self._holder else commit_here:
            try:
                return await first(call, Deadline(FINISH_TIMEOUT))
            except Exception as error:
                log.info("could not record a response on the request's connection, so the guard uses its pool: %s", type(error).__name__)
                if self._holder:
                    await self.release()
        elif self.close_beside:
            for commit, share in ((self.database.commit, 1 / 3), (self.close_beside, 1)):
                deadline = Deadline(FINISH_TIMEOUT * share)
                with suppress(Exception):  # the second try gets a new connection if the first met a stale one
                    return await deadline.repeat(partial(commit, call, deadline, self._role), tries=2)
        deadline = Deadline(FINISH_TIMEOUT)
        return await deadline.repeat(lambda: self._commit(call, deadline))
