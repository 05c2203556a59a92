"""One attempt at a request, from its claim to its stored response. PostgreSQL makes the decisions."""

import asyncio
import json
import random
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass
from typing import Any

from starlette.requests import Request
from starlette.responses import Response

from ._contract import CONTRACT
from ._database import CLAIM_TIMEOUT, FINISH_TIMEOUT, UNCLAIM_TIMEOUT, Database, is_key_locked, is_transient, log, spawn
from ._http import build_problem, build_response, hash_body, read_target
from ._transaction import Row, check, check_sync, enter, fetch


class LeaseLostError(Exception):
    """Another attempt has taken the key over. Roll back."""


class _RollbackError(Exception):
    """Makes the transaction's context manager roll back."""


@dataclass(frozen=True)
class Options:
    database: Database
    recovers: bool
    lease: float
    ttl: float
    limit: int
    store: Sequence[str]
    transaction: Callable[[], Any] | None = None
    store_408: bool = False

    def __post_init__(self) -> None:
        if not (0 < self.lease <= 86400 and self.lease <= self.ttl <= 3650 * 86400):
            raise ValueError("lease must be above 0 and at most a day; ttl at least the lease and at most 3650 days")


class Claim:
    """A handler's view of its idempotency key."""

    key: str
    downstream_key: str
    """A UUID for a provider's idempotency key: the same for every attempt at this request."""
    tx: Any = None
    """The connection or session of a route with transaction=. The guard commits it."""
    _hold: tuple[str, Row]

    def __init__(self, recovered: bool) -> None:
        self.recovered = recovered
        """An earlier attempt may have done the work: check before repeating it."""
        self.released = False
        self._lost = False

    def release(self) -> None:
        """Declares that this attempt had no effect, so a retry runs the handler again."""
        self.released = True

    async def hold(self, tx: Any) -> None:
        """Fences a transaction of your own: raises LeaseLostError, or blocks takeovers until tx ends."""
        self._require(await check(tx, *self._hold))

    def hold_sync(self, tx: Any) -> None:
        """Like hold, for synchronous handlers."""
        self._require(check_sync(tx, *self._hold))

    def _require(self, held: bool) -> None:
        if not held:
            self._lost = True
            raise LeaseLostError("another attempt has taken over this idempotency key")

    @staticmethod
    async def of(request: Request) -> "Claim":
        """Returns the claim of a guarded request."""
        claim = request.scope.get("idempotency_claim")
        if not isinstance(claim, Claim):
            raise RuntimeError("this request has no claim yet: under @guard.route, declare the parameter `claim: Claim`")
        return claim


class Attempt:
    def __init__(self, options: Options, request: Request, scope: str, key: str, body: bytes) -> None:
        self.claim = Claim(recovered=False)
        self._options, self._request, self._scope, self._key = options, request, scope, key
        self._target = read_target(request)
        self._hash, self._raw_hash = hash_body(request, body)
        self._holder: Row = ()
        self._took_over = False
        self._transaction = AsyncExitStack()
        self._timer: asyncio.TimerHandle | None = None
        self._extending: asyncio.Task[Any] | None = None

    async def begin(self) -> Response | None:
        """Claims the key, or returns what to send instead of running the handler."""
        options = self._options
        try:
            row = await self._claim_key()
        except Exception as error:
            return _report_failure(error)
        if row[0] != "claimed":
            return build_response(self._request, row)
        fence, self._took_over, self.claim.downstream_key, self.claim.recovered = row[4:]
        self._holder = (self._scope, self._key, fence)
        self.claim.key, self.claim._hold = self._key, (options.database.statements["hold"], self._holder)
        self._request.scope["idempotency_claim"] = self.claim
        if not options.transaction:
            self._schedule_extension(30)
            return None
        # No extensions here: above READ COMMITTED they would make the commit fail.
        try:
            self.claim.tx = await self._transaction.enter_async_context(enter(options.transaction()))
            await fetch(self.claim.tx, options.database.statements["seal"], ())
        except Exception as error:
            self.claim.release()
            return await self.finish(_report_failure(error))
        return None

    async def _claim_key(self) -> Row:
        options = self._options
        unanswered: list[Any] = []  # the tasks that sent a claim
        # guard.unclaim recognizes a claim by its unique TTL.
        ttl = options.ttl - random.SystemRandom().random() * min(options.ttl, 3600) / 60
        reruns = bool(options.recovers or options.transaction)

        async def unclaim() -> None:
            await asyncio.wait(unanswered, timeout=FINISH_TIMEOUT)
            await asyncio.sleep(0.5)  # until a blocked claim has reached its lock timeout
            await options.database.try_call("unclaim", (self._scope, self._key, ttl), UNCLAIM_TIMEOUT)

        try:
            args = (self._scope, self._key, self._target, self._hash, self._raw_hash, reruns, options.lease, ttl, options.recovers, ttl)
            row = await options.database.call("begin", args, CLAIM_TIMEOUT, lambda: unanswered.append(asyncio.current_task()))
            unanswered = unanswered[:-1] if row[0] == "conflict" else []
            return row
        except Exception as error:
            if is_key_locked(error) or not is_transient(error):
                del unanswered[-1:]
            raise
        finally:
            if unanswered:
                spawn(unclaim())

    def _schedule_extension(self, left: int) -> None:
        """Extends the lease a limited number of times, so a hung handler cannot keep its key forever."""

        def extend() -> None:
            if not self._extending or self._extending.done():
                self._extending = spawn(self._options.database.try_call("extend", (*self._holder, self._options.lease), CLAIM_TIMEOUT))
            self._schedule_extension(left - 1)

        if left:
            self._timer = asyncio.get_running_loop().call_later(self._options.lease / 3, extend)

    async def finish(self, response: Response, raised: bool = False) -> Response:
        """Records the handler's response and returns the one to send."""
        if self._timer:
            self._timer.cancel()
        if self._extending:
            await self._extending
        recorded = response
        if self._options.transaction:
            if raised and response.status_code < 400:  # an exception handler's page or redirect
                recorded = Response(status_code=500)
            # The call below confirms the commit: the application's context manager may
            # have rolled back silently, and it does not report standby warnings.
            await self._end_transaction(recorded)
        state = "ended" if self._options.transaction or self.claim._lost else "none"
        try:
            row = await self._options.database.call("finish", self._describe(recorded, state), FINISH_TIMEOUT)
        except Exception:
            log.exception("could not record a response; its idempotency key may be in doubt")
            return build_problem("unconfirmed")
        if row[0] == "failed":
            log.error("the handler's transaction did not commit; transaction= must commit on exit, as Session.begin does")
        return response if row[0] in ("completed", "released", "abandoned") else build_response(self._request, row)

    async def _end_transaction(self, response: Response) -> None:
        try:
            async with self._transaction:
                if response.status_code >= 400:
                    raise _RollbackError
                await fetch(self.claim.tx, self._options.database.statements["unseal"], ())
                row = await fetch(self.claim.tx, self._options.database.statements["finish"], self._describe(response, "open"))
                if row[0] != "completed":
                    raise _RollbackError
        except _RollbackError:
            pass
        except Exception:
            log.exception("could not commit the handler's transaction")

    def _describe(self, response: Response, transaction: str) -> Row:
        options, claim = self._options, self.claim
        names = (name for name in (*CONTRACT["stored_headers"], *options.store) if name in response.headers)
        headers = json.dumps({name: ", ".join(response.headers.getlist(name)).replace("\0", "") for name in names})
        request = (*self._holder, self._took_over, self._target, self._hash)
        stored = (int(response.status_code), headers, response.body if len(response.body) <= options.limit else None)
        return (*request, *stored, claim.released, transaction, options.recovers, options.store_408, options.ttl)


def _report_failure(error: Exception) -> Response:
    if is_key_locked(error):
        return build_problem("conflict")
    if is_transient(error):
        log.error("the database is unavailable, so the handler did not run: %s", error)
        return build_problem("unavailable")
    log.error("the handler did not run; check the guard's options and that `python -m payonce install` has run", exc_info=error)
    return build_problem("failed")
