"""Tells when a request's background tasks may run.

FastAPI runs them before its dependencies with yield close. The guard normally runs them afterwards, because such a dependency may commit,
and neither the response nor a task may report work that then fails to commit. A task that needs a dependency or an upload cannot wait.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from types import CellType, FunctionType, MethodType
from typing import Any
from uuid import UUID

from starlette.background import BackgroundTask
from starlette.datastructures import UploadFile

from .routes import has_yield

_HOLDERS = (BackgroundTask, partial, MethodType, FunctionType)
_PARTS = ("tasks", "func", "args", "kwargs", "keywords", "__self__", "__closure__", "__defaults__")


def _collect_references(tasks: Sequence[Any]) -> set[int]:
    """Returns the ID of everything that the tasks hold, through partials, methods, closures and plain containers."""
    found: set[int] = set()
    pending = list(tasks)
    while pending:
        if (value := pending.pop()) is None or id(value) in found:
            continue
        found.add(id(value))
        if isinstance(value, (list, tuple, dict)):
            pending += value.values() if isinstance(value, dict) else value
        elif isinstance(value, _HOLDERS):
            pending += [getattr(value, name, None) for name in _PARTS]
        elif isinstance(value, CellType):
            with suppress(ValueError):  # it is empty
                pending.append(value.cell_contents)
    return found


def need_open_resources(tasks: Sequence[Any], dependant: Any, arguments: Mapping[str, Any]) -> bool:
    """Reports whether a task was given an upload, or the value of a dependency that closes. arguments are the handler's."""
    values = [arguments.get(inner.name) for inner in dependant.dependencies if has_yield(inner)]
    resources = {id(value) for value in values if not isinstance(value, (int, UUID, type(None)))}  # an ID outlives the session that read it
    for argument in arguments.values():
        for upload in argument if isinstance(argument, list) else [argument]:
            if isinstance(upload, UploadFile):
                resources |= {id(upload), id(upload.file)}
    return bool(resources and resources & _collect_references(tasks))
