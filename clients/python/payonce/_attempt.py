"""One attempt at a request, from its claim to its stored response. PostgreSQL makes the decisions."""

import asyncio
import inspect
import json
import os
import uuid
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from functools import cached_property
from typing import Any, get_args

from ._claim import Claim
from ._contract import CONTRACT
from ._database import CANCEL_TIMEOUT, FINISH_TIMEOUT, Database, spawn
from ._errors import BusyError, is_key_locked, is_sql_missing, is_transient, log, report_failure
from ._http import Request, Response, Result, build_problem, build_response
from ._internals import has_internals
from ._lock import KeyLock
from ._scope import join_scope, warn_about_tenants
from ._transaction import Call, Row

_ERROR = Response(500, {}, b"")
_MAX_EXTENSIONS = 30  # so that a hung handler cannot keep its key forever


@dataclass
class Options:
    database: Database
    recovers: bool
    lease: float
    ttl: float
    limit: int
    store: Sequence[str]
    key: Any = None
    optional: bool = False
    classify: Callable[[Response], Result | None] | None = None
    store_408: bool = False
    durable_claim: bool = False
    fingerprint: Any = "raw"

    def __post_init__(self) -> None:
        if not (0 < self.lease <= 86400 and self.lease <= self.ttl <= 3650 * 86400):
            raise ValueError("lease must be above 0 and at most a day; ttl at least the lease and at most 3650 days")
        if not (self.key is None or callable(self.key) or hasattr(self.key, "dependency")):
            raise TypeError("key must be a function of the request")
        if not (self.fingerprint in ("raw", "json") or callable(self.fingerprint) or hasattr(self.fingerprint, "dependency")):
            raise TypeError('fingerprint must be "raw", "json" or a function of the request')
        if not (self.classify is None or callable(self.classify)) or inspect.iscoroutinefunction(self.classify):
            raise TypeError("classify must be a synchronous function of the response")
        self.store = (self.store,) if isinstance(self.store, str) else tuple(self.store)

    @cached_property
    def stored_names(self) -> dict[str, str]:
        return {name.lower(): name for name in (*self.store, *CONTRACT["stored_headers"])}


class Commit(Enum):
    CONFIRMED = auto()
    REPORTED = auto()
    """The data layer reported success, but it may hide a rollback or a cancelled wait for a standby."""
    NEEDLESS = auto()
    """No work was open. The handler has committed it, or did none."""
    FAILED = auto()


class Transaction(ABC):
    """The transaction that the handler writes in. There is one subclass for each kind of data layer.

    With a durable claim or without a key, it runs from start to commit or rollback. Otherwise it has the key's lock,
    and runs from enter to a successful commit or to end. A subclass that cannot have the lock leaves enter, undo and end alone.
    """

    tenant_evidence = ""
    """What shows that the application has tenants, once enter or read_schema has run."""

    @abstractmethod
    def was_used(self) -> bool:
        """Reports whether the handler worked in it. Otherwise its work went elsewhere, and a rollback proves nothing."""

    def note_translation(self, translation: str) -> None:
        self.tenant_evidence = translation and "schema_translate_map"

    async def read_schema(self, database: Database) -> str | None:
        """Returns the schema that the handler will work in, before a durable claim. It leaves no snapshot behind."""
        return None

    async def enter(self, claim: Claim, lock: KeyLock) -> Row | None:
        """Like start, and takes the lock. Returns the row of enter_request, or None if this data layer needs a durable claim."""
        return None

    async def undo(self) -> None:  # noqa: B027
        """Rolls the handler's work back, and keeps the lock. It may be called again."""

    async def end(self, store: Call) -> Row | None:
        """Commits store without the handler's work, and gives the connection back. None means that store must be repeated."""
        return None

    @abstractmethod
    async def start(self, claim: Claim) -> None:
        """Begins or joins the transaction, and sets claim.tx."""

    def leave(self, raised: bool) -> None:  # noqa: B027
        """Notes that the handler has returned or raised. The response is not complete yet."""

    @abstractmethod
    async def commit(self, close: Call | None) -> Commit:
        """Runs close, and commits if it returns completed. After start, this always ends the transaction."""

    @abstractmethod
    async def rollback(self) -> None: ...


class Attempt:
    """Without a key, it only commits or rolls back the transaction."""

    def __init__(self, options: Options, transaction: Transaction | None) -> None:
        self.claim = Claim(recovered=False)
        self.transaction = transaction
        self.raised = self.has_key = False
        self._options, self._database = options, options.database
        self._is_open = self._must_confirm = False
        self._lock: KeyLock | None = None
        self._holder: Row = ()
        self._identity: Row = ()
        self._accept_encoding = ""
        self._schema: str | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._extending: asyncio.Task[Any] | None = None

    async def begin(self, parts: Sequence[str], key: str, request: Request) -> Response | None:
        """Claims the key in the scope with these parts, or returns what to send instead of running the handler."""
        claim, statements, scope, hashes = self.claim, self._database.statements, join_scope(parts), request.hashes
        self._accept_encoding = request.accept_encoding
        try:
            if not (row := await self._lock_key(scope, key, request.target, hashes)):
                self._schema = await self.transaction.read_schema(self._database) if self.transaction else None
                row = await self._database.run(self._claim_key(scope, key, request.target, hashes))
        except Exception as error:
            problem = await self._database.run(self._database.find_problem()) if is_sql_missing(error) else None
            return build_problem(report_failure(problem or error))
        if len(parts) == 1 and self.transaction and self.transaction.tenant_evidence:
            warn_about_tenants(self.transaction.tenant_evidence)
        if row[0] != "claimed":
            return build_response(row, self._accept_encoding)
        claim.key, self.has_key = key, True
        if self._lock:
            claim.recovered, claim.downstream_key = row[5:7]
            claim._hold, claim._record_commit = self._lock.build_record(False), self._lock.build_record(True)
            self._is_open = True
            return None
        fence, took_over, claim.downstream_key, claim.recovered = row[4:]
        self._holder, self._identity = (scope, key, fence), (took_over, request.target, hashes[0])
        claim._hold, claim._record_commit = (statements["hold_request"], self._holder), (statements["record_commit"], self._holder)
        return await self._start_transaction()

    async def begin_unguarded(self) -> Response | None:
        self.claim.key, self.claim.downstream_key = "", str(uuid.uuid4())
        return await self._start_transaction()

    async def begin_stand_in(self, key: object) -> Response | None:
        """Runs like a request without a key. The claim has a key wherever a real one would."""
        refusal = await self.begin_unguarded()
        self.claim.key = str(key or ("" if self._options.optional else uuid.uuid4()))
        return refusal

    async def _start_transaction(self) -> Response | None:
        if not self.transaction:
            return None
        try:
            await self.transaction.start(self.claim)
        except Exception as error:
            problem = build_problem(report_failure(error))
            return (await self._record(problem, "no_effect", "ended") if self._holder else None) or problem
        self._is_open = True
        return None

    async def _lock_key(self, scope: str, key: str, target: str, hashes: tuple[bytes, bytes]) -> Row | None:
        """Claims the key inside the handler's transaction. Returns None if the claim must be durable instead."""
        options = self._options
        if not self.transaction or options.recovers or options.durable_claim or not has_internals():
            return None
        lock = KeyLock(self._database.statements, scope, key, target, hashes, options.lease, options.ttl)
        if row := await self.transaction.enter(self.claim, lock):
            self._lock = lock
        return row

    async def _claim_key(self, scope: str, key: str, target: str, hashes: tuple[bytes, bytes]) -> Row:
        options, token = self._options, os.urandom(16)
        unanswered: list[Any] = []  # the tasks that sent a claim

        async def cancel() -> None:
            await asyncio.wait(unanswered, timeout=FINISH_TIMEOUT)
            await asyncio.sleep(0.5)  # until a blocked claim has reached its lock timeout
            await self._database.try_call("cancel", (scope, key, token), CANCEL_TIMEOUT)

        args = (scope, key, target, *hashes, token, options.recovers, bool(self.transaction), options.lease, options.ttl, self._schema)
        timeout = self._database.claim_timeout
        try:
            row = await self._database.call("open_request", args, timeout, lambda: unanswered.append(asyncio.current_task()))
            unanswered = unanswered[:-1] if row[0] == "conflict" else []
        except Exception as error:
            if is_key_locked(error) or not (is_transient(error) or isinstance(error, BusyError)):
                del unanswered[-1:]
            raise
        finally:
            if unanswered:
                spawn(cancel())
        # Above READ COMMITTED, an extension would make the handler's transaction fail.
        if row[0] == "claimed" and not self.transaction:
            self._schedule_extension((scope, key, row[4], options.lease), _MAX_EXTENSIONS)
        return row

    def _schedule_extension(self, args: Row, left: int) -> None:
        def extend() -> None:
            if not self._extending or self._extending.done():
                self._extending = spawn(self._database.try_call("extend_request", args, self._database.claim_timeout))
            self._schedule_extension(args, left - 1)

        if left:
            self._timer = asyncio.get_running_loop().call_later(self._options.lease / 3, extend)

    def leave_handler(self, raised: bool) -> None:
        self.raised |= raised
        if self.transaction and self._is_open:
            self.transaction.leave(raised)

    async def abort(self) -> None:
        """Rolls back after an exception, before error handlers run. Call finish with their response."""
        self.leave_handler(raised=True)
        await self._roll_back()

    async def _roll_back(self) -> None:
        if self.transaction and (self._is_open or self._lock):
            self._is_open = False
            try:
                await (self.transaction.undo() if self._lock else self.transaction.rollback())
            except Exception as error:
                log.warning("could not roll back the handler's transaction: %s", error)

    async def finish(self, response: Response | None) -> Response | None:
        """Records the response that the framework made, if any. Returns another if that must be sent instead."""
        if self._lock and self._lock.is_in_the_way:
            log.error("a handler could not choose its isolation level, so its route now uses a durable claim; set durable_claim=True")
            self._options.durable_claim = True
        result = self._classify(response)
        response = response or _ERROR
        if self.raised and self._looks_successful(response, result):
            response, result = _ERROR, "by_status"
        is_success = result == "success" or (result == "by_status" and response.status < 400 and response.status not in (307, 308))
        if self.transaction and self._is_open and is_success and not self.claim._lost:
            return await self._commit(self.transaction, response, result)
        await self._roll_back()
        if not self.has_key:
            return None
        if self._lock and self._lock.was_bypassed:
            log.error("a handler ended its transaction directly on the driver, so an error leaves its idempotency key in doubt")
            return await self._record(response, result, "none")
        is_used = self.transaction and self.transaction.was_used()
        if self.transaction and not is_used and result == "by_status" and response.status >= 500:
            log.warning("a handler failed without using the guard's transaction, so its idempotency key stays in doubt")
        return await self._record(response, result, "ended" if is_used or self.claim._lost else "none")

    def _classify(self, response: Response | None) -> str:
        if self.claim.abandoned:
            return "unknown"
        if self.claim.released:
            return "no_effect"
        try:
            result = self._options.classify(response) if response and self._options.classify else None
            if result is not None and result not in get_args(Result):
                raise ValueError(f"classify must return None or one of {get_args(Result)}")
        except Exception:
            log.exception("could not classify a response, so its idempotency key stays in doubt")
            return "unknown"
        return result or "by_status"

    def _looks_successful(self, response: Response, result: str) -> bool:
        """Raising a redirect is a usual way to end a handler, but it rolls a transaction back."""
        return result == "success" or (result == "by_status" and response.status < (400 if self.transaction else 300))

    async def _commit(self, transaction: Transaction, response: Response, result: str) -> Response | None:
        self._is_open = False
        close = self._build_call(response, result, "committing" if self._lock else "open") if self.has_key else None
        try:
            commit = await transaction.commit(close)
        except Exception as error:
            # SQLAlchemy's errors quote the parameters, and so the response.
            log.error("could not commit the handler's transaction: %r", getattr(error, "orig", None) or error)
            commit = Commit.FAILED
        if commit is Commit.CONFIRMED or not close:
            return build_problem("failed") if commit is Commit.FAILED else None
        if commit is Commit.NEEDLESS:
            return await self._record(response, result, "none")
        self._must_confirm = commit is Commit.REPORTED
        # Both calls return completed if the commit went through. Only a used transaction frees the key if it did not.
        if transaction.was_used():
            return await self._record(response, result, "ended")
        return await self._record(_ERROR, "unknown", "none", ("completed",))

    async def _record(
        self, response: Response, result: str, transaction: str, accepted: Sequence[str] = ("completed", "released", "abandoned"),
    ) -> Response | None:
        call = self._build_call(response, result, transaction)
        try:
            row = await self._end_transaction(call) or await self._database.run(self._close_key(call[1]))
        except Exception:
            log.exception("could not record a response; its idempotency key may be in doubt")
            return build_problem("unconfirmed")
        if row[0] in accepted:
            return None
        if row[0] in ("replay", "conflict", "other_schema"):
            return build_response(row, self._accept_encoding)
        log.error(
            "the handler's transaction did not commit. A function given as transaction= must commit on exit, and above"
            " READ COMMITTED a joined transaction must not have read anything before a durable claim"
        )
        return build_problem("failed")

    async def _end_transaction(self, store: Call) -> Row | None:
        """Tries the application's connection first. Confirming is left to the guard's, which limits the wait for a standby."""
        if self.transaction and self._lock and not self._must_confirm:
            try:
                return await self.transaction.end(store)
            except Exception as error:
                log.warning("could not record a response on the application's connection, so the guard uses its own: %r", error)
        return None

    async def _close_key(self, args: Row) -> Row:
        if self._timer:
            self._timer.cancel()
        if self._extending:
            await self._extending
        return await self._database.call("store" if self._lock else "close_request", args, FINISH_TIMEOUT)

    def _build_call(self, response: Response, result: str, transaction: str) -> Call:
        options, names = self._options, self._options.stored_names
        headers = json.dumps({names[name]: value.replace("\0", "") for name, value in response.headers.items() if name in names})
        stored = (int(response.status), headers, response.body if len(response.body) <= options.limit else None, result, transaction)
        statements = self._database.statements
        if self._lock:
            return statements["store"], self._lock.build_store_args((*stored, options.store_408))
        settings = (options.recovers, options.store_408, options.ttl, self._schema)
        return statements["close_request"], (*self._holder, *self._identity, *stored, *settings)
