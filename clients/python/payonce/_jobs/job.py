"""Translates a call of Guard.run into an HTTP request and response, because the Attempt class works only with those."""

import inspect
import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from .._claims.attempt import Attempt, Options, enclosing
from .._claims.claim import LeaseLostError
from .._claims.transaction import Transaction
from .._core import switch
from .._core.contract import CONTRACT
from .._core.errors import SetupError
from .._core.fingerprint import hash_arguments, write_as_text
from .._core.http import Problem, Request, Response, is_identifier
from .._core.scope import join_scope, list_parts
from .._core.threads import shield
from .outcomes import InDoubtError, InProgressError, MismatchError, ResultNotStoredError, RunResult, UnavailableError

_HEADERS = {"content-type": "application/json"}
_NOT_STORED = "the work is done, but its result was too large or was not JSON"
_write_result = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=write_as_text).encode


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
        inspect.signature(function, follow_wrapped=False).bind(None)
    except TypeError as error:
        raise TypeError(f"the function must take the claim as its only argument: {error}") from None
    inner = getattr(function, "func", function)
    return f"the job {getattr(inner, '__qualname__', type(inner).__qualname__)}"


def _check_name(role: str, value: object) -> str:
    if not is_identifier(value):
        raise TypeError(f"{role} must be a str, int or UUID, not {type(value).__name__}")
    text = str(value)
    if not 0 < len(text) <= 255 or any(letter == "\0" or "\ud800" <= letter <= "\udfff" for letter in text):
        raise ValueError(f"{role} must have 1 to 255 characters, without U+0000 or surrogates")
    return text


class Job:
    """One call of run or run_sync.

    Call begin first, which returns the stored result if there is one. Otherwise run the job's function. Then call finish if the function
    returned, or fail if it raised.
    """

    def __init__(self, options: Options, transaction: Transaction | None, name: str, scope: object, key: object, arguments: object) -> None:
        self._parts = [_check_name("scope", part) for part in list_parts(scope) or [""]]
        _check_name("scope", join_scope(self._parts))
        self._key, self._request = _check_name("key", key), Request(CONTRACT["run_target"], (hash_arguments(arguments), None), "")
        if not transaction and (outer := enclosing.get()) and outer.is_open:
            raise TypeError(
                "a job cannot run in the transaction of a guarded route or job, which could roll back its rows after its result is stored;"
                " give it a transaction of its own, or run it outside"
            )
        self._options, self._attempt = options, Attempt(options, transaction, name)
        self.claim, self.transaction = self._attempt.claim, transaction

    async def begin(self) -> RunResult | None:
        options, attempt = self._options, self._attempt
        answer = await options.waiters.repeat(self._begin_once, options.wait, attempt.count_places)
        return self._read(answer) if answer else None

    async def _begin_once(self) -> Response | None:
        attempt = self._attempt
        with shield():
            answer = await (attempt.begin_stand_in(self._key) if switch.is_on else attempt.begin(self._parts, self._key, self._request))
        return answer

    @contextmanager
    def enclose(self) -> Iterator[None]:
        """Wraps the call of the job's function, so that a nested job can detect that it would run inside this job's transaction."""
        token = enclosing.set(self._attempt if self.transaction else None)
        try:
            yield
        finally:
            enclosing.reset(token)

    async def fail(self, error: BaseException) -> None:
        """Records that the function raised. A cancellation is recorded as status 504, because the work may still be running."""
        with shield():
            await self._attempt.abort(error)
            await self._attempt.finish(Response(500 if isinstance(error, Exception) else 504, {}, b""))
        if isinstance(error, LeaseLostError) and self.claim._lost:
            raise InProgressError("another attempt has taken this job over", self._options.lease) from error

    async def finish(self, value: object) -> RunResult:
        attempt, body, cause = self._attempt, b"", None
        try:
            body = _write_result(value).encode()
            decoded = json.loads(body)
        except Exception as error:
            attempt.omits_body, cause = True, error
        attempt.leave_handler(raised=False)
        with shield():
            answer = await attempt.finish(Response(200, _HEADERS, body))
        if answer:
            return self._read(answer)
        if self.claim.abandoned:
            raise InDoubtError("the function abandoned its claim, so whether the work was done is not known")
        if self.claim.released:
            return RunResult(value, replayed=False)
        if cause or len(body) > self._options.limit:
            raise ResultNotStoredError(_NOT_STORED) from cause
        return RunResult(decoded, replayed=False)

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

    def _build_error(self, problem: Problem) -> Exception:
        if problem.name == "conflict":
            return InProgressError("another attempt is running this job", self._options.lease)
        if problem.name == "in_doubt":
            return InDoubtError("an earlier attempt at this job did not finish, and may have done the work")
        if problem.name in ("mismatch", "other_schema"):
            return MismatchError("this key was used " + ("with other arguments" if problem.name == "mismatch" else "under another schema"))
        if not problem.cause:
            return UnavailableError("the database did not confirm the job's result or its commit; the logger payonce has the reason")
        error = (SetupError if problem.name == "failed" else UnavailableError)(f"the function did not run: {problem.cause}")
        error.__cause__ = problem.cause
        return error
