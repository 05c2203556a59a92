"""Translates a call of Guard.run into an HTTP request and response, because the Attempt class works only with those."""

import inspect
import json
from annotationlib import Format
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from .._claims.attempt import Attempt, enclosing
from .._claims.claim import LeaseLostError
from .._claims.options import Options
from .._claims.transaction import Transaction
from .._core import switch
from .._core.contract import CONTRACT
from .._core.errors import SetupError, log
from .._core.fingerprint import hash_arguments
from .._core.http import Problem, Request, Response
from .._core.notes import write_json, write_note
from .._core.scope import check_name, join_scope, list_parts
from .._core.threads import shield
from .outcomes import InDoubtError, InProgressError, MismatchError, ResultNotStoredError, RunResult, UnavailableError

_HEADERS = {"content-type": "application/json"}
_UNFINISHED = "an earlier attempt at this job did not finish, and may have done the work"
_NOT_STORED = "the work is done, but its result was too large or was not JSON"


def check_function(function: Callable[..., Any], is_async: bool) -> str:
    """Validates a job's function and returns its name for the log.

    The check runs before the claim. If an invalid function failed after the claim, the key would be left in doubt.
    """
    if not callable(function):
        raise TypeError(f"expected a function of the claim, not {type(function).__name__}")
    forms = (function, type(function).__call__)
    if any(inspect.isgeneratorfunction(form) or inspect.isasyncgenfunction(form) for form in forms):
        raise TypeError("the function cannot be a generator: its whole result is stored")
    if any(map(inspect.iscoroutinefunction, forms)) != is_async:
        other = "an `async def` function, or a functools.partial of one; for others, call run_sync"
        raise TypeError(f"run needs {other}" if is_async else "run_sync cannot await an asynchronous function: await run")
    try:
        inspect.signature(function, follow_wrapped=False, annotation_format=Format.FORWARDREF).bind(None)
    except TypeError as error:
        raise TypeError(f"the function must take the claim as its only argument: {error}") from None
    inner = getattr(function, "func", function)
    return f"the job {getattr(inner, '__qualname__', type(inner).__qualname__)}"


class Job:
    """One call of run or run_sync.

    Call begin first, which returns the stored result if there is one. Otherwise run the job's function. Then call finish if the function
    returned, or fail if it raised.
    """

    def __init__(
        self, options: Options, transaction: Transaction | None, name: str, scope: object, key: object,
        arguments: object, note: object,
    ) -> None:
        self._parts = [check_name("scope", part) for part in list_parts(scope) or [""]]
        check_name("scope", join_scope(self._parts))
        self._key, self._request = check_name("key", key), Request(CONTRACT["run_target"], (hash_arguments(arguments), None), "")
        self._request.note = None if note is None else write_note(note)
        if not transaction and (outer := enclosing.get()) and outer.is_open:
            raise TypeError(
                "a job cannot run in the transaction of a guarded route or job, which could roll back its rows after its result is stored;"
                " give it a transaction of its own, or run it outside"
            )
        self._options, self._attempt = options, Attempt(options, transaction, name)
        self.claim, self.transaction = self._attempt.claim, transaction

    async def begin(self) -> RunResult | None:
        options, attempt, key = self._options, self._attempt, (*self._parts, self._key)
        answer = await options.waiters.repeat(self._begin_once, options.wait, attempt.count_places, key=key)
        return self._read(answer) if answer else None

    async def _begin_once(self) -> Response | None:
        attempt = self._attempt
        with shield():
            if switch.is_on:
                return await attempt.begin_stand_in(self._key, self._parts)
            answer = await attempt.begin(self._parts, self._key, self._request)
        return answer

    @contextmanager
    def enclose(self) -> Iterator[None]:
        """Wraps the call of the job's function, so that a nested job can detect that it would run inside this job's transaction."""
        token = enclosing.set(self._attempt if self.transaction else None)
        try:
            yield
        finally:
            enclosing.reset(token)

    async def fail(self, error: BaseException) -> RunResult | None:
        """Records that the function raised. A cancellation is recorded as status 504, because the work may still be running.

        If the function only lost its claim, to a verdict or an attempt that has finished, this returns that result.
        """
        with shield():
            await self._attempt.abort(error)
            answer = await self._attempt.finish(Response(500 if isinstance(error, Exception) else 504, {}, b""))
        if isinstance(error, LeaseLostError) and self.claim._lost:
            if answer and not isinstance(answer, Problem):
                return self._read(answer)
            raise InProgressError("another attempt has taken this job over", self._options.lease) from error
        return None

    async def finish(self, value: object) -> RunResult:
        attempt, body, cause = self._attempt, b"", None
        try:
            body = write_json(value).encode()
            decoded = json.loads(body)
        except Exception as error:
            attempt.omits_body, cause = True, error
        attempt.leave_handler(raised=False)
        with shield():
            answer = await attempt.finish(Response(200, _HEADERS, body))
        if answer:
            return self._read(answer)
        if self.claim.abandoned:
            raise self._describe_doubt(InDoubtError, "the function abandoned its claim, and may have done the work")
        if self.claim.released:
            return RunResult(value, replayed=False)
        if cause or len(body) > self._options.limit:
            message = "%s, so only this caller gets it: key=%r (%s)"
            log.error(message, _NOT_STORED, self._key, cause or f"{len(body)} bytes")
        return RunResult(value if cause else decoded, replayed=False)

    def _read(self, answer: Response) -> RunResult:
        if isinstance(answer, Problem):
            raise self._build_error(answer)
        if answer.status >= 300:
            resolution = f"the key was resolved with status {answer.status}, not with a result"
            raise ResultNotStoredError(_NOT_STORED if b"answer_not_stored" in answer.body else resolution)
        try:
            return RunResult(json.loads(answer.body), replayed=True)
        except (ValueError, RecursionError) as error:
            raise ResultNotStoredError(_NOT_STORED) from error

    def _describe_doubt(self, kind: type[InDoubtError | MismatchError], message: str) -> Exception:
        claim = self.claim
        error = kind(f"{message} (downstream key {claim.downstream_key or 'unknown'})")
        error.in_doubt = True
        if claim.downstream_key:  # a claim that is a lock does not learn it
            error.downstream_key, error.first_attempt_at = claim.downstream_key, claim.first_attempt_at
        return error

    def _build_error(self, problem: Problem) -> Exception:
        if problem.name == "conflict":
            return InProgressError("another attempt is running this job", self._options.lease)
        if problem.name == "in_doubt":
            return self._describe_doubt(InDoubtError, _UNFINISHED)
        if problem.name == "mismatch_in_doubt":
            return self._describe_doubt(MismatchError, "this key was used with other arguments; " + _UNFINISHED)
        if problem.name in ("mismatch", "other_schema"):
            return MismatchError("this key was used " + ("with other arguments" if problem.name == "mismatch" else "under another schema"))
        if not problem.cause:
            return UnavailableError("the database did not confirm the job's result or its commit; the logger payonce has the reason")
        error = (SetupError if problem.name == "failed" else UnavailableError)(f"the function did not run: {problem.cause}")
        error.__cause__ = problem.cause
        return error
