"""The scope of a key: its parts, and the text that is stored for them."""

import json
import logging
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import cache

from .errors import log
from .http import RefusedError, is_identifier


def list_parts(scope: object) -> list[object]:
    return list(scope) if isinstance(scope, (list, tuple)) else [scope]


def require_scope(scope: object) -> None:
    """Validates a route's scope option, whose parts may still be functions or dependencies."""
    if not scope or any(part is None or part == "" for part in list_parts(scope)):
        raise TypeError("scope is required, and none of its parts may be empty: it keeps one caller's responses from another")


def check_scope(values: Sequence[object]) -> list[str]:
    """Validates and returns the parts of one request's scope.

    values has one item for each part of the route's scope option. An item that is a tuple or list is flattened.
    """
    parts = [part for value in values for part in list_parts(value) or [None]]
    for part in parts:
        is_empty = part is None or part == ""
        if is_empty or not is_identifier(part):
            found = part if is_empty else type(part)
            level = logging.WARNING if is_empty else logging.ERROR  # an empty scope usually means an anonymous caller, which is normal
            log.log(level, "scope must be a str, int or UUID that identifies the caller, or a tuple of them; got %r", found)
            raise RefusedError("scope_missing" if is_empty else "failed")
    return [str(part) for part in parts]


def check_name(role: str, value: object) -> str:
    if not is_identifier(value):
        raise TypeError(f"{role} must be a str, int or UUID, not {type(value).__name__}")
    text = str(value)
    if not 0 < len(text) <= 255 or any(letter == "\0" or "\ud800" <= letter <= "\udfff" for letter in text):
        raise ValueError(f"{role} must have 1 to 255 characters, without U+0000 or surrogates")
    return text


@contextmanager
def report_option_errors(option: str) -> Iterator[None]:
    """Logs and suppresses an error from a route's scope or fingerprint function.

    It is used under payonce.testing.stand_in, where the request can run without that function's result.
    """
    try:
        yield
    except RefusedError:
        pass  # either the test sent no key, or the error has already been logged
    except Exception:
        log.exception("the route's %s function raised, so this request would fail with the real guard", option)


def join_scope(parts: Sequence[str]) -> str:
    return parts[0] if len(parts) == 1 else json.dumps(parts, ensure_ascii=False, separators=(",", ":"))


@cache
def warn_about_tenants(evidence: str) -> None:
    log.warning("this application uses %s, but a route's scope has one part; if it has tenants, make the scope (tenant, user)", evidence)
