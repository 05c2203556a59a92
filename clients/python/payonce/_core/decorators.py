"""Checks that all frameworks make when a handler is decorated."""

import inspect
from collections.abc import Callable
from typing import Any

Handler = Callable[..., Any]
_AUTHORIZERS = ("starlette.authentication", "django.contrib.auth.decorators")


def check_handler(handler: Handler) -> None:
    if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
        raise TypeError("a guarded handler cannot be a generator: its whole response is stored")
    layer: Any = handler
    while layer:
        # functools.wraps hides a wrapper's module, but not its globals.
        if getattr(layer, "__globals__", {}).get("__name__") in _AUTHORIZERS:
            raise TypeError(f"a replay would skip the authorization of {handler.__name__}: put @guard.route below that decorator")
        layer = getattr(layer, "__wrapped__", None)
