"""Runs a handler's background tasks after its response has been stored and sent.

A dependency with yield may commit the handler's rows when it closes, so the guard stores the response only after that. But FastAPI
normally runs the tasks before it closes such dependencies. If a task failed or the process crashed during one, the response would never
be stored.
"""

import asyncio
import contextvars
from collections import deque
from collections.abc import Sequence
from contextlib import suppress

from starlette.background import BackgroundTask, BackgroundTasks
from starlette.datastructures import UploadFile
from starlette.requests import Request

from .._claims.attempt import Attempt
from .._core.errors import log

_DROPPED = "the background task %s did not run, although %s had succeeded: key=%r downstream_key=%s"


class PostponedTasks:
    """Background tasks that run after the request. They still see the handler's context variables and its open uploaded files."""

    def __init__(
        self, tasks: Sequence[BackgroundTask], uploads: Sequence[UploadFile], attempt: Attempt | None, handler_name: str
    ) -> None:
        self._tasks, self._uploads, self._context = deque(tasks), uploads, contextvars.copy_context()
        self._attempt, self._handler_name = attempt, handler_name
        for upload in uploads:
            vars(upload)["close"] = _stay_open  # FastAPI calls close when the request ends

    @property
    def needs_stored_success(self) -> bool:
        """True if a retry would run the handler again, and so queue these tasks again, unless the success is stored."""
        attempt = self._attempt
        if not (attempt and attempt.key and attempt.recovers) or attempt.transaction:
            return False
        return attempt.has_succeeded and attempt.outcome != "completed"

    async def run(self) -> None:
        """Runs the tasks, unless the handler's rows may be lost or another attempt may run its own tasks."""

        async def run_each() -> None:
            while self._tasks:
                await self._tasks.popleft()()

        attempt = self._attempt
        try:
            if not (self.needs_stored_success or (attempt and (attempt.may_have_lost_rows or attempt.has_lost_key))):
                await self._context.run(asyncio.create_task, run_each())
        finally:
            self.close()

    def close(self) -> None:
        """Closes the uploads, and drops the tasks that have not started."""
        for upload in self._uploads:
            upload.file.close()
        while self._tasks:
            self._report_dropped(self._tasks.popleft())

    def _report_dropped(self, task: BackgroundTask) -> None:
        if isinstance(task, BackgroundTasks):
            for member in task.tasks:
                self._report_dropped(member)
        elif not self._attempt or self._attempt.has_succeeded:
            claim = self._attempt.claim if self._attempt else None
            function = getattr(task, "func", task)
            name = getattr(function, "__qualname__", type(function).__name__)  # its arguments may be secrets
            names = (claim.key, claim.downstream_key) if claim else ("", "")
            log.error(_DROPPED, name, self._handler_name, *names)


async def _stay_open() -> None:
    pass


async def list_uploads(request: Request) -> list[UploadFile]:
    """Returns the files that FastAPI has parsed for the route's parameters."""
    has_parameters = getattr(request.scope.get("route"), "body_field", None) is not None
    if has_parameters and request.headers.get("content-type", "").lower().startswith("multipart/form-data"):
        with suppress(Exception):  # the parameter takes raw bytes, and they are not a valid form
            return [value for _, value in (await request.form()).multi_items() if isinstance(value, UploadFile)]
    return []
