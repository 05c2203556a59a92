"""One attempt at a request, from its claim to its stored response. The guard's SQL decides what happens to the key."""

import json
import uuid
from collections.abc import Sequence
from contextvars import ContextVar
from functools import cache
from typing import get_args

from .._core import switch
from .._core.contract import CONTRACT
from .._core.errors import is_sql_missing, log, report_failure
from .._core.http import Request, Response, Result, build_problem, build_response, is_same_ending
from .._core.notes import read_time
from .._core.scope import join_scope, warn_about_tenants
from .._core.threads import Work, drive, is_in_loop, run_in_thread
from .._postgres.statements import Row
from .claim import Claim
from .claiming import claim_key
from .key import Key, KeyClaim
from .options import Options
from .row import claim_apart
from .transaction import Ending, Transaction

_ERROR = Response(500, {}, b"")
_REJECTIONS = (401, 425, 429)
"""The statuses that are typical of a rate limiter or a login check."""
enclosing: ContextVar[Attempt | None] = ContextVar("payonce_enclosing", default=None)
"""The attempt whose transaction the running handler or job is using, if any."""


@cache  # so that it logs once
def _explain_rejection() -> None:
    log.warning(CONTRACT["messages"]["not_released"])


class Attempt:
    """One attempt at a request. Call one of the begin methods, run the handler, and then call finish.

    For a request without a key, it only commits or rolls back the transaction.
    """

    _held: KeyClaim

    def __init__(self, options: Options, transaction: Transaction | None, handler_name: str = "") -> None:
        self.claim = Claim(recovered=False)
        self.transaction = transaction
        self.key: Key | None = None
        """None until the key is claimed."""
        self.raised = self.is_open = False
        self.returned: tuple[int, str | None] = (500, None)
        """The status and Location of what the handler has returned, as far as they are known."""
        self.may_have_lost_rows = False
        """True if other code replaced the handler's success, which is how a failed commit is reported."""
        self.outcome = ""
        """What the guard's SQL made of a response that was recorded outside the transaction, such as "completed"."""
        self.omits_body = False
        """If true, the key is completed without storing the body, as for a response over the size limit."""
        self._options, self.handler_name, self._accept_encoding = options, handler_name, ""

    async def run[T](self, step: Work[T]) -> T:
        """Runs a coroutine such as begin(). If the data layer is blocking, the whole step runs in one worker thread."""
        if self.transaction and is_in_loop() and self.transaction.is_blocking():
            return await run_in_thread(drive, step)
        return await step

    @property
    def recovers(self) -> bool:
        return self._options.recovers

    @property
    def has_succeeded(self) -> bool:
        """True if the handler returned a status below 400, whatever became of that response."""
        return self.returned[0] < 400

    @property
    def has_lost_key(self) -> bool:
        return self.claim._lost or self.outcome in ("replay", "conflict", "other_schema")

    def count_places(self) -> int | None:
        return self.transaction.count_places() if self.transaction else None

    async def begin(self, parts: Sequence[str], name: str, request: Request) -> Response | None:
        """Claims the key, or returns what to send instead of running the handler.

        `parts` make up the scope, and `name` is the key. With the wait option, this is called again while another request holds the key.
        """
        claim, transaction, self._accept_encoding = self.claim, self.transaction, request.accept_encoding
        key = Key(self._options, scope := join_scope(parts), name, request, bool(transaction))
        try:
            row, self._held = await claim_key(key, transaction.claim if transaction else claim_apart)
        except Exception as error:
            cause = (await key.database.find_problem() if is_sql_missing(error) else None) or error
            return build_problem(report_failure(cause), cause)
        name = key.name
        if len(parts) == 1 and transaction and transaction.tenant_evidence:
            warn_about_tenants(transaction.tenant_evidence)
        claim.scope, claim.downstream_key = scope, key.downstream_key
        if key.first_attempt_at:
            claim.first_attempt_at = read_time(key.first_attempt_at)
        if key.was_in_doubt or row[0] == "in_doubt":
            key.report_doubt("an earlier attempt did not finish")
            return build_problem("mismatch_in_doubt" if row[0] == "mismatch" else "in_doubt")
        if row[0] != "claimed":
            return build_response(row, self._accept_encoding)
        switch.note_claim(scope, name)
        self.key, claim.key, claim.recovered = key, name, key.recovered
        claim._hold, claim._record_commit = self._held.build_record(False), self._held.build_record(True)
        return await self._start_transaction()

    async def begin_unguarded(self) -> Response | None:
        self.claim.key, self.claim.downstream_key = "", str(uuid.uuid4())
        return await self._start_transaction()

    async def begin_stand_in(self, key: object, parts: Sequence[str] = ()) -> Response | None:
        """Begins an attempt without claiming the key, for tests that have turned the guard off with payonce.testing.stand_in.

        claim.key is still set to the request's key. A request without a key gets a random UUID, or "" on an optional route.
        """
        refusal = await self.begin_unguarded()
        self.claim.scope = join_scope(parts or ["stand-in"])
        self.claim.key = str(key or ("" if self._options.optional else uuid.uuid4()))
        return refusal

    async def _start_transaction(self) -> Response | None:
        if not self.transaction:
            return None
        try:
            await self.transaction.start(self.claim)
        except Exception as error:
            problem = build_problem(report_failure(error), error)
            return (await self._record(self.key, problem, "no_effect", "ended") if self.key else None) or problem
        except BaseException:  # the caller was cancelled
            if self.key:
                await self._record(self.key, _ERROR, "no_effect", "ended")
            raise
        self.is_open = True
        return None

    async def resume(self, options: Options) -> None:
        """Continues under the same claim when a decorator retries the handler after an exception, such as a deadlock."""
        if options is not self._options or not self.raised:
            raise RuntimeError("this request is guarded twice")
        if self.transaction:
            is_open, self.is_open = self.is_open, False
            await self.run(self.transaction.resume(self.claim, is_open))
            self.is_open = True
        self.raised = self.claim.released = False

    def leave_handler(self, raised: BaseException | bool) -> None:
        self.raised |= bool(raised)
        if self.transaction and self.is_open:
            self.transaction.leave(raised)

    async def abort(self, error: BaseException | None = None) -> None:
        """Rolls back after an exception, before error handlers run. Call finish with their response."""
        self.leave_handler(error or True)
        if self.is_open:
            await self.run(self._roll_back())

    async def _roll_back(self) -> None:
        if self.transaction and self.is_open:
            self.is_open = False
            try:
                await self.transaction.rollback()
            except Exception as error:
                log.warning("could not roll back the handler's transaction: %s", error)

    async def finish(self, response: Response | None) -> Response | None:
        """Records the framework's response, if there is one. Returns a different response if that must be sent instead."""
        return await self.end(*self.judge(response))

    def judge(self, response: Response | None) -> tuple[Response, str]:
        """Returns the response to record, and its result for the guard's SQL."""
        result = self._classify(response)
        response = response or _ERROR
        if self.raised and self._looks_successful(response, result):
            log.warning("a handler raised, but its response looks like a success; the guard treats it as a 500 and rolls back")
            return _ERROR, "by_status"
        # by_status would release the key after a 307 or 308, but here the handler has run.
        return response, "success" if result == "by_status" and response.status < 400 else result

    async def end(self, response: Response, result: str) -> Response | None:
        """Records what judge has returned. Returns a different response if that must be sent instead."""
        try:
            if self.transaction and self.is_open and result == "success" and not self.claim._lost:
                return await self.run(self._commit(self.transaction, response, result))
            return await self.run(self._end_without_commit(response, result))
        except BaseException:
            if self.transaction:  # a worker thread may still be waiting for a connection
                self.transaction.leave(True)
            raise
        finally:
            if self.key:
                self._held.stop_renewing()

    async def _end_without_commit(self, response: Response, result: str) -> Response | None:
        await self._roll_back()
        if not self.key:
            return None
        if self.transaction and self.transaction.was_bypassed:
            log.error("a handler ended its transaction directly on the driver, so an error leaves its idempotency key in doubt")
            return await self._record(self.key, response, result, "none")
        is_used = self.transaction and self.transaction.was_used()
        if self.transaction and not is_used and result == "by_status" and response.status >= 500:
            log.warning("a handler failed without using the guard's transaction, so its idempotency key stays in doubt")
        return await self._record(self.key, response, result, "ended" if is_used or self.claim._lost else "none")

    def _classify(self, response: Response | None) -> str:
        if self.claim.abandoned:
            return "unknown"
        if self.claim.released:
            return "no_effect"
        if response and self.returned[0] < 400 and not (self.transaction or is_same_ending(*self.returned, response)):
            if self.key:  # code between the handler and the guard has failed, perhaps in its commit
                message = "%s succeeded, but other code made its response a %d, so its key is in doubt; if that is"
                message += " intended, let the guarded function return that response"
                log.error(message, self.handler_name, response.status)
            return "unknown"
        try:
            result = self._options.classify(response) if response and self._options.classify else None
            if result is not None and result not in get_args(Result):
                raise ValueError(f"classify must return None or one of {get_args(Result)}")
        except Exception:
            log.exception("could not classify a response, so its idempotency key stays in doubt")
            return "unknown"
        return result or "by_status"

    def _looks_successful(self, response: Response, result: str) -> bool:
        """Reports whether an error handler has turned the handler's exception into a response that looks like a success.

        Unless classify or the handler has set the result, the status decides. A 2xx looks like a success. A 3xx does so only if there is
        a transaction, because the exception has rolled back the work. Without a transaction, raising a redirect is a normal way to end
        a handler.
        """
        return result == "success" or (result == "by_status" and response.status < (400 if self.transaction else 300))

    async def _commit(self, transaction: Transaction, response: Response, result: str) -> Response | None:
        self.is_open, key = False, self.key
        if key and not transaction.was_used() and self.handler_name not in self._options.reported:
            self._options.reported.add(self.handler_name)
            log.warning("%s succeeded without using its transaction, so a retry may repeat its work after a crash", self.handler_name)
        try:
            state = transaction.closing_state
            close = self._held.build_success(self._describe(response, result, state)) if key else None
            ending = await transaction.commit(close)
        except Exception as error:
            # Log the driver's error, because SQLAlchemy's wrapper quotes the parameters, which include the response.
            log.error("could not commit the handler's transaction: %r", getattr(error, "orig", None) or error)
            ending = Ending.FAILED
        except BaseException:
            if key and not transaction.was_used():  # otherwise a retry would take the key over when its lease ends
                await self._record(key, _ERROR, "unknown", "none")
            elif key:
                await self._held.release()
            raise
        if not key:
            return build_problem("failed") if ending is Ending.FAILED else None
        if ending is Ending.CONFIRMED:
            await self._held.release()
            return None
        if ending is Ending.NEEDLESS:
            return await self._record(key, response, result, "none")
        # The commit is unconfirmed or seems to have failed. A second call to record the response finds out what happened:
        # - The commit succeeded. The key is already completed, and stays so.
        # - The commit failed, and the handler wrote only in this transaction. Nothing was saved, so the key is released.
        # - The commit failed, and the handler may have written elsewhere. The key is left in doubt.
        if transaction.was_used() and not transaction.was_bypassed:
            return await self._record(key, response, result, "ended")
        return await self._record(key, _ERROR, "unknown", "none", ("completed",))

    async def _record(
        self, key: Key, response: Response, result: str, state: str, accepted: Sequence[str] = ("completed", "released", "abandoned"),
    ) -> Response | None:
        commit_here = self.transaction.find_commit() if self.transaction else None
        try:
            stored = self._describe(response, result, state)
            is_plain_success = not self.transaction and state == "none" and result == "success"
            if is_plain_success and (await self._held.close(self._held.build_success(stored), None))[0] == "completed":
                self.outcome = "completed"
                return None
            row = await self._held.close(self._held.build_close(stored), commit_here)
            self.outcome = row[0]
        except Exception as error:
            # Log no traceback, because error trackers record its local variables, which include the response.
            log.error("could not record a response; its idempotency key may be in doubt: %r", getattr(error, "orig", None) or error)
            key.report_doubt("its response was not confirmed")
            return build_problem("unconfirmed")
        finally:
            await self._held.release()
        if row[0] == "abandoned" or (row[0] == "failed" and key.is_recoverable):
            key.report_doubt("its attempt ended without a final response")
        if row[0] == "abandoned" and result == "by_status" and response.status in _REJECTIONS:
            _explain_rejection()
        is_overtaken = row[0] == "replay" and self.transaction and state == "ended"
        if is_overtaken and (self.claim._lost or result == "success"):
            message = CONTRACT["messages"]["discarded"]
            log.warning("%s: key=%r downstream_key=%s", message, key.name, key.downstream_key)
        if row[0] in accepted:
            return None
        if row[0] in ("replay", "conflict", "other_schema"):
            return build_response(row, self._accept_encoding)
        log.error("the handler's transaction did not commit%s", self.transaction.advice if self.transaction else "")
        return build_problem("failed")

    def _describe(self, response: Response, result: str, state: str) -> Row:
        names, body = self._options.stored_names, None if self.omits_body or len(response.body) > self._options.limit else response.body
        headers = json.dumps({names[name]: value.replace("\0", "") for name, value in response.headers.items() if name in names})
        return int(response.status), headers, body, result, state
