"""Validates a handler when it is decorated. All framework integrations share these checks."""

import inspect
from annotationlib import Format
from collections.abc import Callable
from typing import Any

from .claim import Claim

Handler = Callable[..., Any]
_AUTHORIZERS = ("starlette.authentication", "django.contrib.auth.decorators")


def name_handler(handler: Handler) -> str:
    return f"the handler {getattr(handler, '__qualname__', handler)}"


def read_signature(handler: Handler) -> inspect.Signature:
    """Returns the handler's signature with its string annotations evaluated.

    An annotation that names something imported only under TYPE_CHECKING cannot be evaluated. It becomes Any, which FastAPI accepts.
    """
    signature, inner = inspect.signature(handler, annotation_format=Format.FORWARDREF), inspect.unwrap(handler)
    names = getattr(inspect.unwrap(getattr(inner, "func", inner)), "__globals__", None) or getattr(inner.__call__, "__globals__", {})

    def evaluate(annotation: object) -> object:
        annotation = getattr(annotation, "__forward_arg__", annotation)
        try:
            return eval(annotation, names) if isinstance(annotation, str) else annotation
        except NameError:
            return Claim if annotation in ("Claim", "payonce.Claim") else Any

    parameters = [parameter.replace(annotation=evaluate(parameter.annotation)) for parameter in signature.parameters.values()]
    return signature.replace(parameters=parameters, return_annotation=evaluate(signature.return_annotation))


def check_handler(handler: Handler) -> None:
    if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
        raise TypeError("a guarded handler cannot be a generator: its whole response is stored")
    layer: Any = handler
    while layer:
        # Find the decorator's module through __globals__, because functools.wraps overwrites __module__.
        if getattr(layer, "__globals__", {}).get("__name__") in _AUTHORIZERS:
            raise TypeError(f"a replay would skip the authorization of {handler.__name__}: put @guard.route below that decorator")
        layer = getattr(layer, "__wrapped__", None)
