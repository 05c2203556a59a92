"""Fingerprints a request's body, so that a retry can be compared with the first request."""

import hashlib
import json
import math
import re
import sys
from collections.abc import Callable, Mapping
from contextlib import suppress
from datetime import UTC, date, datetime, time
from decimal import Decimal
from typing import Any, NoReturn
from uuid import UUID

from .errors import log
from .http import RefusedError

_TEXT_TYPES = (Decimal, UUID, date, time)
_MAX_DEPTH = 200
_MAX_DIGITS = 15  # every IEEE double preserves this many significant digits
_DAMAGED_TEXT = re.compile("[\ud800-\udfff\ufffd]")
_BOUNDARY = re.compile(r'multipart/.*;\s*boundary=(?:"([^"]+)"|([^;\s]+))', re.IGNORECASE)


def hash_body(body: bytes, content_type: str, form: bytes | None) -> tuple[bytes, bytes]:
    """Returns the hash to store, and a second hash that the guard also accepts.

    form is what the route's fingerprint option made of the request. If it is given, the first hash is of form, and the second is of the
    body. The second hash lets a retry match a key that was stored before the route had that option.
    """
    found = _BOUNDARY.match(content_type)  # remove the multipart boundary, which changes on a retry
    raw = hashlib.sha256(body.replace(b"--" + (found[1] or found[2]).encode("latin-1"), b"--") if found else body).digest()
    if form:
        return hashlib.sha256(form).digest(), raw
    return raw, hashlib.sha256(body).digest() if found else raw


def canonicalize_json(body: bytes) -> bytes | None:
    """Returns the canonical form of RFC 8785, or None if parsers may read the body differently.

    For example, parsers round long numbers, so two requests with different amounts could otherwise get the same canonical form.
    """
    try:
        value = json.loads(
            body.decode(), parse_int=_read_number, parse_float=_read_number, parse_constant=_refuse, object_pairs_hook=_read_object,
        )
        return _write_value(value, 0).encode()
    except (ValueError, RecursionError):
        return None


def _refuse(_: object = None) -> NoReturn:
    raise ValueError("not exact JSON")


def _read_number(text: str) -> float:
    digits, number = text.lower().partition("e")[0].replace(".", "").lstrip("-0"), float(text)
    if len(digits) > _MAX_DIGITS or math.isinf(number) or (digits and abs(number) < sys.float_info.min):
        _refuse()
    return number


def _read_object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    members = dict(pairs)
    return members if len(members) == len(pairs) else _refuse()


def _write_value(value: Any, depth: int) -> str:
    if depth > _MAX_DEPTH or (isinstance(value, str) and _DAMAGED_TEXT.search(value)):
        _refuse()
    if isinstance(value, dict):
        names = sorted(value, key=lambda name: name.encode("utf-16-be"))
        return "{" + ",".join([f"{_write_value(name, depth)}:{_write_value(value[name], depth + 1)}" for name in names]) + "}"
    if isinstance(value, list):
        return "[" + ",".join([_write_value(item, depth + 1) for item in value]) + "]"
    return _write_number(value) if isinstance(value, float) else _write_json(value)


_write_json = json.JSONEncoder(ensure_ascii=False, sort_keys=True, separators=(",", ":")).encode
_write_exact_json = json.JSONEncoder(ensure_ascii=False, allow_nan=False, sort_keys=True, separators=(",", ":")).encode


def _write_number(number: float) -> str:
    """Formats a number as JavaScript does, which RFC 8785 requires. JavaScript uses an exponent in fewer cases than Python."""
    text = repr(number)
    if "e" not in text:
        return text.removesuffix(".0") if number else "0"
    mantissa, exponent = text.split("e")
    return format(Decimal(text), "f") if -7 < int(exponent) < 21 else f"{mantissa}e{int(exponent):+d}"


def serialize_fingerprint(value: object) -> bytes | None:
    """Turns the result of a route's fingerprint function into bytes."""
    if value is None or isinstance(value, bytes | bytearray | memoryview):
        return bytes(value or b"")
    try:
        return (value if isinstance(value, str) else _write_json(_to_json(value))).encode(errors="surrogatepass")
    except RecursionError:
        return None
    except TypeError as error:
        log.error("a fingerprint function must return text, bytes or a JSON value: %s", error)
        raise RefusedError("failed") from error


def hash_arguments(arguments: object) -> bytes:
    """Hashes a job's arguments as canonical JSON, like fingerprint="json". It rejects values that JSON cannot hold exactly."""
    try:
        text = _write_exact_json(_to_json(arguments, _normalize)).encode()
    except (TypeError, ValueError, RecursionError) as error:
        raise (TypeError if isinstance(error, TypeError) else ValueError)(f"arguments must be a JSON value: {error}") from None
    with suppress(ValueError):  # long integers stay exact; all else is written as the packages for other languages write it
        text = _write_value(json.loads(text), 0).encode()
    return hashlib.sha256(text).digest()


def _normalize(value: object) -> str:
    """Writes a Decimal without trailing zeros and a datetime in UTC, so that equal values hash alike wherever they come from."""
    if isinstance(value, Decimal):
        whole, _, fraction = format(value if value.is_finite() else _refuse(), "f").partition(".")
        return f"{whole}.{fraction.rstrip('0')}".removesuffix(".")
    return write_as_text(value.astimezone(UTC) if isinstance(value, datetime) and value.tzinfo else value)


def write_as_text(value: object) -> str:
    if not isinstance(value, _TEXT_TYPES):
        raise TypeError(f"JSON cannot hold a {type(value).__name__}")
    return value.isoformat() if isinstance(value, date | time) else str(value)


def _to_json(value: Any, write: Callable[[object], str] = str) -> object:
    if isinstance(value, Mapping):
        if not all(isinstance(name, str) for name in value):
            raise TypeError("the names of an object must be text")
        # Read with getlist if it exists, because indexing a Django or Starlette form returns only the last value of a repeated
        # name.
        read = getattr(value, "getlist", value.__getitem__)
        return {name: _to_json(read(name), write) for name in value}
    if isinstance(value, list | tuple):
        return [_to_json(item, write) for item in value]
    return write(value) if isinstance(value, _TEXT_TYPES) else value
