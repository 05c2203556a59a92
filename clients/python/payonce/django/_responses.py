"""Converts between Django's responses and the stored form."""

import json
from contextlib import suppress
from http.cookies import CookieError, Morsel, SimpleCookie
from importlib import import_module
from typing import Any, cast

from django.http import HttpResponse, HttpResponseBase, StreamingHttpResponse

from .._core.http import Response, join_headers


class _StoredCookie(Morsel):  # type: ignore[type-arg]
    """A cookie that is sent exactly as it was stored, even with attributes that Python does not know."""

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


def read_ending(result: Any) -> tuple[int, str | None]:
    """Returns the status and Location of what a view has returned.

    Plain data is a success, unless it comes with a status, as in Django Ninja's Status(402, data) and (402, data).
    """
    if isinstance(result, HttpResponseBase):
        return result.status_code, result.get("Location")
    status = result[0] if isinstance(result, tuple) and len(result) == 2 else getattr(result, "status_code", None)
    return status if isinstance(status, int) else 200, None


def describe_response(response: Any) -> Response:
    """Approximates a view's response without rendering it. This is for tests that call a view directly, without the middleware."""
    if not isinstance(response, HttpResponseBase):  # a mock
        return Response(200, {}, b"")
    if getattr(response, "is_rendered", True):
        return Response(response.status_code, join_headers(response.items()), getattr(response, "content", b""))
    return Response(response.status_code, {}, json.dumps(getattr(response, "data", None), default=str, skipkeys=True).encode())


def _build_like_view(response: Response, request: Any) -> HttpResponse:
    """Builds the kind of response that the view would return.

    Under REST framework, the application's code and tests expect a response with data that can be rendered again.
    """
    if hasattr(request, "accepted_renderer"):
        with suppress(ValueError):
            built: Any = import_module("rest_framework.response").Response(json.loads(response.body or "null"), response.status)
            built.accepted_renderer, built.accepted_media_type = request.accepted_renderer, request.accepted_media_type
            built.renderer_context = {**request.parser_context, "response": built}
            built.content = response.body
            return cast(HttpResponse, built)
    return HttpResponse(response.body, status=response.status)


def convert_response(response: Response, request: Any) -> HttpResponse:
    converted = _build_like_view(response, request)
    del converted["Content-Type"]
    for number, (name, value) in enumerate(response.list_headers()):
        if name.lower() != "set-cookie":
            converted[name] = value
            continue
        cookie = _StoredCookie(value)
        is_named = cookie.key and cookie.key not in converted.cookies  # two cookies may have the same name but different paths
        converted.cookies[cookie.key if is_named else f"payonce-{number}"] = cookie
    return converted


def restore_answer(answer: Response, request: Any, sent: HttpResponseBase) -> HttpResponseBase:
    """Undoes the application's changes to the guard's replay or error response.

    `answer` is the guard's original. `sent` is what the middleware received, after the view's decorators and framework had handled it.
    Cookies that the application added are kept. Added headers are kept only if the status and body are unchanged.
    """
    restored = convert_response(answer, request)
    for name, value in sent.items():
        if name not in restored and (sent.status_code, getattr(sent, "content", None)) == (answer.status, answer.body):
            restored[name] = value
    restored.cookies.update({name: cookie for name, cookie in sent.cookies.items() if name not in restored.cookies})
    return restored
