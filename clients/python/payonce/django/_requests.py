"""Reads a Django or REST framework request's idempotency key, and computes the fingerprint that tells a retry from a different request."""

import hashlib
import json
from typing import Any
from urllib.parse import quote

from django.core.exceptions import ImproperlyConfigured, RequestDataTooBig
from django.http import HttpRequest, RawPostDataException, UnreadablePostError

from .._claims.options import Options
from .._core import switch
from .._core.errors import log
from .._core.fingerprint import canonicalize_json, hash_body, serialize_fingerprint
from .._core.http import RefusedError, Request, parse_key_header, refuse_body_errors
from .._core.notes import write_route_note
from .._core.private import unwrap_rest_request


def read_key(options: Options, request: Any) -> object:
    plain: HttpRequest = unwrap_rest_request(request)
    if not options.key:
        return _read_key_header(plain)
    if not switch.is_on:  # in a direct call, a parser may have consumed the body
        _read_body(plain, options.limit)
    with refuse_body_errors("key"):
        return options.key(request)


def describe_request(options: Options, request: Any) -> Request:
    plain: HttpRequest = unwrap_rest_request(request)
    body = _read_body(plain, options.limit)
    if callable(options.fingerprint):
        with refuse_body_errors("fingerprint"):
            value = options.fingerprint(request)
        form = serialize_fingerprint(value)
    else:
        form = canonicalize_json(body) if options.fingerprint == "json" else None
    target = "?".join(filter(None, (f"{plain.method} {quote(plain.path)}", plain.META.get("QUERY_STRING"))))
    hashes = hash_body(body, plain.META.get("CONTENT_TYPE", ""), form)
    return Request(target, hashes, plain.META.get("HTTP_ACCEPT_ENCODING", ""), read_note(options, request))


def read_note(options: Options, request: Any) -> str | None:
    if not options.note:
        return None
    with refuse_body_errors("note"):
        return write_route_note(options.note(request))


def _read_key_header(request: HttpRequest) -> str | None:
    """Reads the Idempotency-Key header. WSGI joins repeated headers with commas, so a comma is allowed only inside a quoted key."""
    value: str | None = request.META.get("HTTP_IDEMPOTENCY_KEY")
    return None if value is None else parse_key_header([value] if value.startswith('"') else value.split(","))


def read_length(request: HttpRequest) -> int:
    try:
        return int(request.META.get("CONTENT_LENGTH") or 0)
    except ValueError:
        return 0


def _read_body(request: HttpRequest, limit: int) -> bytes:
    try:
        if read_length(request) > limit or len(request.body) > limit:
            raise RefusedError("body_too_large")
    except RawPostDataException:
        return _describe_parsed_form(request)
    except RequestDataTooBig as error:
        log.error("a body was refused because the guard reads it whole: raise DATA_UPLOAD_MAX_MEMORY_SIZE to the route's limit")
        raise RefusedError("body_too_large") from error
    except UnreadablePostError as error:
        raise RefusedError("body_malformed") from error
    if len(request.body) < read_length(request):
        raise RefusedError("body_malformed")
    return request.body


def _describe_parsed_form(request: HttpRequest) -> bytes:
    """Stands in for a multipart body that earlier middleware has parsed, because Django keeps no copy of it."""
    if not (request.POST or request.FILES):
        raise ImproperlyConfigured(
            "middleware before payonce.django.Middleware has consumed the body, so retries cannot be compared;"
            " make it use request.body or request.POST instead of request.read()"
        )
    files = [(name, [_describe_upload(upload) for upload in uploads]) for name, uploads in request.FILES.lists()]
    return json.dumps([list(request.POST.lists()), files]).encode()


def _describe_upload(upload: Any) -> tuple[str, str, str]:
    position, digest = upload.tell(), hashlib.sha256()
    for chunk in upload.chunks():
        digest.update(chunk)
    upload.seek(position)
    return upload.name, upload.content_type, digest.hexdigest()
