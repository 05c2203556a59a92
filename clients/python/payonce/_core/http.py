"""Keys, fingerprints, replays and problem responses, independent of any web framework."""

import json
import re
import zlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any, Literal
from uuid import UUID

from .contract import CONTRACT
from .errors import log

SAFE_METHODS = ("GET", "HEAD", "OPTIONS", "TRACE")
# A key or fingerprint function raises these exceptions when the body does not have the expected shape. Other exceptions are passed on to
# the framework.
_BODY_ERRORS = (ValueError, LookupError, TypeError, AttributeError)
# Matches the comma between two cookies, but not the comma in an Expires date, which is not followed by a cookie's name.
_COOKIE_SEPARATOR = re.compile(r", (?=[^\s;,=]+=)")
_KEY = re.compile(r"[ -~]{1,255}")
_PROBLEMS = CONTRACT["problems"] | {
    "body_unexpected": CONTRACT["problems"]["body_malformed"] | {"detail": "The body lacks a field, or has one of another type."},
}
Result = Literal["success", "failure", "no_effect", "unknown"]


@dataclass
class Response:
    """A complete response, as a route's classify function sees it."""

    status: int
    headers: dict[str, str]
    """In the response that classify receives, header names are lowercase, and the values of a repeated header are joined with commas."""
    body: bytes

    def json(self) -> Any:
        is_compressed = self.headers.get("content-encoding") in ("gzip", "deflate")
        return json.loads(_decompress(self.body) if is_compressed else self.body)

    def list_headers(self) -> list[tuple[str, str]]:
        """Returns the headers to send, with a separate Set-Cookie header for each cookie."""
        return [
            (name, line) for name, value in self.headers.items()
            for line in (_COOKIE_SEPARATOR.split(value) if name.lower() == "set-cookie" else [value])
        ]


@dataclass
class Problem(Response):
    """An error response that the guard itself sends."""

    name: str
    cause: Exception | None = None
    """The exception that kept the handler from running, if any."""


@dataclass
class Request:
    """What the guard compares between a request and its retries."""

    target: str
    hashes: tuple[bytes, bytes | None]
    """The first hash is stored with a new key. A retry matches if either hash equals the stored one (see hash_body)."""
    accept_encoding: str
    note: str | None = None
    """What the key is for, as JSON. It is stored, but not compared."""
    may_repeat_key: bool = False
    """True if the key is an unquoted header with a comma, which may be several copies of one key."""


class RefusedError(Exception):
    """Refuses a request before its handler runs. The argument is the name of the error response to send."""

    def to_response(self) -> Response:
        return build_problem(self.args[0])


def build_problem(name: str, cause: Exception | None = None) -> Problem:
    problem = dict(_PROBLEMS[name])
    headers = {"Cache-Control": "no-store", "Content-Type": "application/problem+json"}
    if seconds := problem.pop("retry_after"):
        headers["Retry-After"] = str(seconds)
    body = json.dumps({"type": CONTRACT["problem_base"] + problem["code"], **problem}).encode()
    return Problem(problem["status"], headers, body, name, cause)


def is_same_ending(given: int, location: str | None, sent: Response) -> bool:
    """Reports whether `sent` still tells the client of a success with the status `given` and, if known, a location."""
    if 300 <= sent.status < 400:
        return 300 <= given < 400 and location in (None, sent.headers.get("location"))
    return sent.status < 300 or sent.status == given


def is_navigation(headers: Mapping[str, str]) -> bool:
    """Reports whether a browser will show the response as a page. Over plain HTTP, it sends no Sec-Fetch-Mode."""
    if mode := headers.get("sec-fetch-mode"):
        return mode == "navigate"
    accept = headers.get("accept", "")
    return accept.startswith("text/html") and "application/xhtml+xml" in accept


def present_response(response: Response, headers: Mapping[str, str], html_refusals: bool) -> Response:
    """Turns one of the guard's own errors into a readable page, if the request's headers are a page navigation's."""
    if not (html_refusals and isinstance(response, Problem) and is_navigation(headers)):
        return response
    text = CONTRACT["page_texts"].get(response.name, CONTRACT["page_texts"]["default"])
    page = CONTRACT["problem_page"].replace("{text}", text).replace("{code}", _PROBLEMS[response.name]["code"])
    return Response(response.status, {**response.headers, "Content-Type": "text/html; charset=utf-8"}, page.encode())


def build_response(row: Sequence[Any], accept_encoding: str) -> Response:
    """Converts a result row of the guard's SQL into a replay or an error response."""
    outcome, status, headers, body = row[:4]
    if outcome == "other_schema":
        log.error(CONTRACT["messages"]["other_schema"])
    if outcome != "replay":
        return build_problem(outcome)
    headers = {name: _decode_header(value) for name, value in json.loads(headers).items()}
    body = bytes(body or b"")  # some drivers return a memoryview
    coding = headers.get("Content-Encoding")
    if coding in ("gzip", "deflate") and not _accepts(accept_encoding, coding):
        with suppress(zlib.error):
            body = _decompress(body)
            del headers["Content-Encoding"]
    return Response(status, {**headers, "Idempotency-Replayed": "true"}, body)


def _decode_header(stored: object) -> str:
    """Returns one character for each byte to send, as servers require.

    SQL callers and Go can store text beyond Latin-1, which is sent as UTF-8. Go marks other bytes with U+FDD0.
    """
    value = str(stored).removeprefix("\ufdd0")
    return value if max(value, default="") <= "\xff" else value.encode().decode("latin-1")


def _decompress(body: bytes) -> bytes:
    return zlib.decompress(body, 32 + zlib.MAX_WBITS)


def _accepts(accept_encoding: str, coding: str) -> bool:
    offers = accept_encoding.lower().replace(" ", "").split(",")
    return any(offer.split(";")[0] == coding and not re.search(r";q=[0.]+$", offer) for offer in offers)


def join_headers(pairs: Iterable[tuple[str, str]]) -> dict[str, str]:
    headers: dict[str, str] = {}
    for name, value in pairs:
        name = name.lower()
        headers[name] = f"{headers[name]}, {value}" if name in headers else value
    return headers


def parse_key_header(values: Sequence[str]) -> str | None:
    """Returns the header's key. A quoted key (RFC 8941) loses its quotes and parameters, so that it equals its unquoted form."""
    if len(values) > 1:
        raise RefusedError("key_repeated")
    if values and values[0].startswith('"'):
        quoted = re.fullmatch(r'"((?:[^"\\]|\\["\\])*)"(.{0,255})', values[0])
        is_valid = quoted and (not quoted[2] or re.fullmatch(CONTRACT["key_parameters_pattern"], quoted[2]))
        return re.sub(r"\\(.)", r"\1", quoted[1]) if quoted and is_valid else ""
    return values[0] if values else None


def check_key(key: object) -> str:
    if key is None:
        raise RefusedError("key_missing")
    if not is_identifier(key) or not _KEY.fullmatch(str(key)):
        raise RefusedError("key_invalid")
    return str(key)


@contextmanager
def refuse_body_errors(option: str) -> Iterator[None]:
    """Wraps a call of the key, fingerprint or note function, and refuses the request if the body has the wrong shape.

    The error's message is not logged, because it may quote the body.
    """
    try:
        yield
    except _BODY_ERRORS as error:
        log.warning("the %s function raised %s, so the request is refused", option, type(error).__name__)
        raise RefusedError("key_invalid" if option == "key" else "body_unexpected") from error


def is_identifier(value: object) -> bool:
    return isinstance(value, (str, int, UUID)) and not isinstance(value, bool)
