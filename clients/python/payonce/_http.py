"""Keys, fingerprints, replays and problem responses."""

import hashlib
import json
import re
import zlib
from contextlib import suppress
from urllib.parse import quote

from starlette.requests import Request
from starlette.responses import Response

from ._contract import CONTRACT
from ._transaction import Row

SAFE_METHODS = ("GET", "HEAD", "OPTIONS", "TRACE")


def build_problem(name: str) -> Response:
    problem = dict(CONTRACT["problems"][name])
    headers = {"Cache-Control": "no-store"}
    if seconds := problem.pop("retry_after"):
        headers["Retry-After"] = str(seconds)
    body = json.dumps({"type": CONTRACT["problem_base"] + problem["code"], **problem})
    return Response(body, problem["status"], headers, "application/problem+json")


def build_response(request: Request, row: Row) -> Response:
    """Maps an outcome to its replay or problem."""
    outcome, status, headers, body = row[:4]
    if outcome != "replay":
        return build_problem(outcome)
    headers = json.loads(headers)
    coding = headers.get("Content-Encoding")
    if coding in ("gzip", "deflate") and not _accepts(request, coding):
        with suppress(zlib.error):
            body = zlib.decompress(body, 32 + zlib.MAX_WBITS)
            del headers["Content-Encoding"]
    return Response(body, status, {**headers, "Idempotency-Replayed": "true"})


def _accepts(request: Request, coding: str) -> bool:
    offers = request.headers.get("accept-encoding", "").lower().replace(" ", "").split(",")
    return any(offer.split(";")[0] == coding and not re.search(r";q=[0.]+$", offer) for offer in offers)


def read_key(request: Request) -> str | Response:
    """Returns the key or a problem. A quoted key (RFC 8941) equals the bare one."""
    values = request.headers.getlist("idempotency-key")
    if len(values) != 1:
        return build_problem("key_repeated" if values else "key_missing")
    key = values[0]
    if key.startswith('"'):
        quoted = re.fullmatch(r'"((?:[^"\\]|\\["\\])*)"', key)
        key = re.sub(r"\\(.)", r"\1", quoted[1]) if quoted else ""
    return key if re.fullmatch(r"[ -~]{1,255}", key) else build_problem("key_invalid")


def read_target(request: Request) -> str:
    path = request.scope.get("raw_path") or quote(request.scope["path"]).encode()
    return f"{request.method} " + b"?".join(filter(None, (path, request.scope["query_string"]))).decode("latin-1")


def hash_body(request: Request, body: bytes) -> tuple[bytes, bytes]:
    """Returns the hash without the multipart boundary, which changes on a retry, and with it."""
    raw = hashlib.sha256(body).digest()
    found = re.match(r'multipart/.*;\s*boundary=(?:"([^"]+)"|([^;\s]+))', request.headers.get("content-type", ""), re.IGNORECASE)
    if not found:
        return raw, raw
    return hashlib.sha256(body.replace(b"--" + (found[1] or found[2]).encode("latin-1"), b"--")).digest(), raw
