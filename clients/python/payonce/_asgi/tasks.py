"""Runs a handler's background tasks after its response has been stored and sent.

A dependency with yield may commit the handler's rows when it closes, so the guard stores the response only after that. But FastAPI
normally runs the tasks before it closes such dependencies. If a task failed or the process crashed during one, the response would never
be stored.
"""

import asyncio
import contextvars
from collections.abc import Sequence
from contextlib import suppress

from starlette.background import BackgroundTask
from starlette.datastructures import UploadFile
from starlette.requests import Request


class PostponedTasks:
    """Background tasks that run after the request. They still see the handler's context variables and its open uploaded files."""

    def __init__(self, tasks: Sequence[BackgroundTask], uploads: Sequence[UploadFile]) -> None:
        self._tasks, self._uploads, self._context = list(tasks), uploads, contextvars.copy_context()
        for upload in uploads:
            vars(upload)["close"] = _stay_open  # FastAPI calls close when the request ends

    async def run(self) -> None:
        async def run_each() -> None:
            for task in self._tasks:
                await task()

        await self._context.run(asyncio.create_task, run_each())

    def close_uploads(self) -> None:
        for upload in self._uploads:
            upload.file.close()


async def _stay_open() -> None:
    pass


async def list_uploads(request: Request) -> list[UploadFile]:
    """Returns the files that FastAPI has parsed for the route's parameters."""
    has_parameters = getattr(request.scope.get("route"), "body_field", None) is not None
    if has_parameters and request.headers.get("content-type", "").lower().startswith("multipart/form-data"):
        with suppress(Exception):  # the parameter takes raw bytes, and they are not a valid form
            return [value for _, value in (await request.form()).multi_items() if isinstance(value, UploadFile)]
    return []
