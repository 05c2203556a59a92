"""One request's key, and the connections on which the guard's calls for it run."""

import os
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

from .._core.errors import log
from .._core.http import Request
from .._postgres.database import Database
from .._postgres.deadline import FINISH_TIMEOUT, Deadline
from .._postgres.spares import Spare
from .._postgres.statements import Call, Row
from .options import Options

Commit = Callable[[Call, Deadline], Awaitable[Row]]
"""Runs and commits one call on one of the application's connections."""
Fetch = Callable[[Call], Awaitable[Row]]


class KeyClaim(ABC):
    """How an attempt holds its key: with a committed row (row.py), or with a lock (lock.py)."""

    def start_renewing(self) -> None: ...  # noqa: B027

    def stop_renewing(self) -> None: ...  # noqa: B027

    @abstractmethod
    async def release(self) -> None:
        """Stops renewing the lease, or releases the lock and puts its connection back."""

    @abstractmethod
    def build_record(self, has_effects: bool) -> Call:
        """Returns the SQL call to run before a commit that the handler makes itself.

        The call checks that this attempt still holds the key, and blocks takeovers until the transaction ends.
        """

    @abstractmethod
    def build_close(self, result: Row) -> Call:
        """Builds the call that records the response. result holds its SQL arguments from p_status to p_transaction."""

    def build_success(self, result: Row) -> Call:
        """Like build_close, for a success inside the handler's transaction, or without one.

        The call may return only an outcome. Unless that is "completed", the call from build_close must follow.
        """
        return self.build_close(result)

    @abstractmethod
    async def close(self, call: Call, commit_here: Commit | None) -> Row:
        """Commits a call from build_close outside the handler's transaction."""


class Key:
    """What both kinds of claim know about a key.

    The functions that claim it try once, set `held`, and return the outcome, status, headers and body.
    """

    held: KeyClaim
    """Set only until claim_key hands it to the attempt."""

    def __init__(self, options: Options, scope: str, name: str, request: Request, is_transactional: bool) -> None:
        self.options, self.statements, self.is_transactional = options, options.database.statements, is_transactional
        self.given_database: Database = options.database
        self.database = options.database
        """The guard's own pool, for calls that do not use the application's connection.

        If the route's transaction is in another database, this may be replaced with a pool for that database before the claim.
        """
        self.deadline = Deadline(options.database.claim_timeout)
        self.may_lock = not (options.recovers or options.durable_claim or request.note)
        self.recovered, self.downstream_key = False, ""
        self.first_attempt_at, self.was_in_doubt, self.note = 0.0, False, request.note
        self.is_recoverable = bool(options.recovers or request.note)
        """True if a retry or a reconciler takes the work up again when the key is in doubt."""
        self.scope, self.name, self.token = scope, name, os.urandom(16)
        self.request, self.previous_hash = (request.target, request.hashes[0]), request.hashes[1]
        self._may_be_repeated = request.may_repeat_key
        self.schema: str | None = None
        self.role: str | None = None
        self.claims_apart = False
        """True once a claim was sent on the guard's own pool."""
        self.renew_beside: Spare | None = None
        """Where a renewal is tried before the guard's pool. It must not wait for a connection that a handler holds."""
        self.close_beside: Spare | None = None
        """Where the response is recorded if the guard's pool fails."""

    async def resolve_name(self, fetch: Fetch) -> None:
        """Replaces a header that repeats one key with that key. The SQL decides, because it sees the stored keys."""
        if self._may_be_repeated:
            sent = self.deadline.sent
            try:
                [name] = await fetch((self.statements["resolve_key"], (self.scope, self.name)))
            finally:
                self.deadline.sent = sent  # this statement was not a claim, so it needs no cancelling
            self.name, self._may_be_repeated = name, False

    def set_surroundings(self, schema: str, role: str) -> None:
        self.schema, self.role = schema, None if role == "none" else role

    async def commit_apart(self, call: Call, deadline: Deadline) -> Row:
        return await self.database.commit(call, deadline, self.role)

    async def try_call(
        self, name: str, args: Row, timeout: float, is_brief: bool = True, for_opening: float = 0,
    ) -> None:
        """Commits a statement on the guard's pool, and only logs a failure. Its arguments follow the scope and key."""
        call, deadline = (self.statements[name], (self.scope, self.name, *args)), Deadline(timeout, for_opening)

        async def try_once() -> Row:
            # Split a long wait into several tries. Otherwise dead connections could fill the pool for all that time.
            longest = max(FINISH_TIMEOUT, self.database.claim_timeout)
            limit = Deadline(longest) if deadline.get_remaining() > longest else deadline
            return await self.database.commit(call, limit, self.role, is_brief)

        try:
            await deadline.repeat(try_once)
        except Exception as error:
            log.warning("the statement %r failed for an idempotency key: %s", name, error)

    async def record(self, call: Call, commit_here: Commit | None) -> Row:
        """Commits the call that records a response. If that fails, it is retried on the guard's pool."""
        if commit_here:
            try:
                return await commit_here(call, Deadline(FINISH_TIMEOUT))
            except Exception as error:
                message = "could not record a response on the request's connection, so the guard uses its pool: %s"
                log.info(message, type(error).__name__)
        elif self.close_beside:
            for commit, share in ((self.database.commit, 1 / 3), (self.close_beside, 1)):
                deadline = Deadline(FINISH_TIMEOUT * share)
                with suppress(Exception):  # the second try gets a new connection if the first met a stale one
                    return await deadline.repeat(partial(commit, call, deadline, self.role), tries=2)
        deadline = Deadline(FINISH_TIMEOUT)
        return await deadline.repeat(lambda: self.commit_apart(call, deadline))

    def report_doubt(self, reason: str) -> None:
        fields = {"key": self.name, "downstream_key": self.downstream_key}  # the scope may be a secret
        message = "an idempotency key is in doubt, because %s: key=%r downstream_key=%s"
        log.warning(message, reason, *fields.values(), extra={"payonce_doubt": fields})
