"""Converts between Django's responses and the stored form."""

import json
from contextlib import suppress
from http.cookies import CookieError, Morsel, SimpleCookie
from typing import Any, cast

from django.http import HttpResponse, HttpResponseBase, StreamingHttpResponse

from .._core.http import Response, join_headers


class _StoredCookie(Morsel):  # type: ignore[type-arg]
    """Is sent exactly as it was stored, also with attributes that Python does not know."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self._text = text
        with suppress(CookieError):
            for parsed in list(SimpleCookie(text).values())[:1]:
                self.set(parsed.key, parsed.value, parsed.coded_value)
                self.update(parsed)

    def OutputString(self, attrs: Any = None) -> str:
        return self._text


def buffer_response(response: HttpResponseBase) -> Response:
    if isinstance(response, StreamingHttpResponse):
        body = b"".join(response)
        response.streaming_content = [body]
    else:
        body = cast(HttpResponse, response).content
    cookies = [("Set-Cookie", cookie.OutputString()) for cookie in response.cookies.values()]
    return Response(response.status_code, join_headers([*response.items(), *cookies]), body)


def describe_response(response: Any) -> Response:
    """Approximates a response that a direct call returned, and leaves it unrendered."""
    if not isinstance(response, HttpResponseBase):  # a mock
        return Response(200, {}, b"")
    if getattr(response, "is_rendered", True):
        return Response(response.status_code, join_headers(response.items()), getattr(response, "content", b""))
    return Response(response.status_code, {}, json.dumps(getattr(response, "data", None), default=str, skipkeys=True).encode())


def convert_response(response: Response) -> HttpResponse:
    converted = HttpResponse(response.body, status=response.status)
    del converted["Content-Type"]
    for number, (name, value) in enumerate(response.list_headers()):
        if name.lower() != "set-cookie":
            converted[name] = value
            continue
        cookie = _StoredCookie(value)
        is_named = cookie.key and cookie.key not in converted.cookies  # two paths may have a cookie of one name
        converted.cookies[cookie.key if is_named else f"payonce-{number}"] = cookie
    return converted


def add_data(response: HttpResponseBase) -> None:
    """Gives one of the guard's responses the attribute that tests of REST framework read."""
    if isinstance(response, HttpResponse) and not hasattr(response, "data"):
        with suppress(ValueError):
            vars(response)["data"] = json.loads(response.content) if response.content else None
