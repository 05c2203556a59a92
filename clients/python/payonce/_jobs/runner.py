"""The methods that run jobs and purge keys, which every Guard class inherits."""

import inspect
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Mapping
from datetime import timedelta
from typing import Any

from .._claims.claim import Claim
from .._claims.options import Options
from .._claims.transaction import Transaction
from .._core import switch
from .._core.threads import drive
from .._core.wait import Waiters
from .._postgres.database import Database
from .._postgres.statements import EVENT_TTL, to_seconds
from .._reconciling.reconciler import Reconciler
from .job import Job, check_function
from .outcomes import RunResult


class Runner(Reconciler, ABC):
    def __init__(self, database: Database, max_waiters: int | None) -> None:
        self._database, self._waiters = database, Waiters(max_waiters)
        self._reported_jobs: set[str] = set()

    @abstractmethod
    def _choose_job_transaction(self, option: Any, is_async: bool) -> Transaction | None:
        """Returns the Transaction for a job's transaction= option, or None. Raises TypeError if the job cannot use that option."""

    def _end_job(self, job: Job) -> None:
        """Runs after each call, whatever its outcome."""
        if job.transaction:
            job.transaction.end_job()

    async def _run(
        self, request: tuple[object, ...], function: Callable[..., Any], is_async: bool, transaction: Any,
        recovers: bool, durable_claim: bool, limit: int, *durations: float | timedelta,
    ) -> RunResult:
        name, (lease, ttl, wait) = check_function(function, is_async), map(to_seconds, durations)
        if not (isinstance(limit, int) and limit > 0):
            raise ValueError("limit must be a positive number of bytes")
        if not (isinstance(recovers, bool) and isinstance(durable_claim, bool)):
            raise TypeError("recovers and durable_claim must be True or False")
        self._database.require_progress()
        options = Options(
            self._database, recovers, lease, ttl, limit, (), durable_claim=durable_claim, wait=wait, waiters=self._waiters,
            reported=self._reported_jobs,
        )
        job = Job(options, self._choose_job_transaction(transaction, is_async), name, *request)
        if job.transaction:
            job.transaction.reserve_for_job(is_async)
        try:
            if replay := await job.begin():
                return replay
            try:
                with job.enclose():
                    value = await function(job.claim) if is_async else function(job.claim)
                if inspect.iscoroutine(value) and not is_async:
                    value.close()
                    raise TypeError("the function returned a coroutine, which run_sync cannot await: await run")
            except BaseException as error:
                if stored := await job.fail(error):
                    return stored
                raise
            return await job.finish(value)
        finally:
            self._end_job(job)

    async def run(
        self, scope: Any, key: Any, arguments: Any, function: Callable[[Claim], Awaitable[Any]], *, transaction: Any = False,
        recovers: bool = False, durable_claim: bool = False, lease: float | timedelta = 60,
        ttl: float | timedelta = EVENT_TTL, limit: int = 1 << 20, wait: float | timedelta = 0,
        note: Mapping[str, Any] | None = None,
    ) -> RunResult:
        """Awaits function(claim) once for this key, and stores its result as JSON. Later calls get that result.

        scope is a str, int or UUID, or a tuple of them. key names the job within the scope, such as a withdrawal's ID.
        arguments is a JSON value with the job's inputs, such as the amount. Reusing the key with other arguments raises a RunError.
        transaction is a SQLAlchemy session, a function whose context manager commits on exit, or True. In Django it can only be True.
        A session is committed with all of its pending work. note is a dict. The other options are the same as for a route.

        If there is no result to return, run raises a RunError. An exception from the function propagates unchanged. It leaves the key in
        doubt, unless the function called claim.release() or the transaction rolled back. So can task.cancel() before the result is stored.
        """
        request = (scope, key, arguments, note)
        return await self._run(request, function, True, transaction, recovers, durable_claim, limit, lease, ttl, wait)

    def run_sync(
        self, scope: Any, key: Any, arguments: Any, function: Callable[[Claim], Any], *, transaction: Any = False,
        recovers: bool = False, durable_claim: bool = False, lease: float | timedelta = 60,
        ttl: float | timedelta = EVENT_TTL, limit: int = 1 << 20, wait: float | timedelta = 0,
        note: Mapping[str, Any] | None = None,
    ) -> RunResult:
        """Like run, for a synchronous function. It runs in the caller's thread."""
        request = (scope, key, arguments, note)
        return drive(self._run(request, function, False, transaction, recovers, durable_claim, limit, lease, ttl, wait))

    async def purge(self) -> int:
        """Deletes the expired keys, and returns their number. Call it regularly, unless pg_cron purges them.

        It also logs a warning if keys with a note are overdue for reconciling.
        """
        self._database.require_progress()
        return 0 if switch.is_on else await self._database.purge()

    def purge_sync(self) -> int:
        """Like purge, for synchronous code."""
        return drive(self.purge())
