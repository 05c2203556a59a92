"""The guard that a careful reader of articles on idempotency would write: one table, and SQL through text().

Nothing takes over the key of a request that crashed, so that key gets 409 until its row is deleted.
"""

import hashlib
from typing import Any

from fastapi import Depends, HTTPException, Request, Response
from fastapi.responses import JSONResponse
from fastapi_shared import read_user
from sqlalchemy import text

# The parameters that identify a request: its key, its path and the hash of its body.
Key = dict[str, str]

FIND = text("""SELECT request_path, request_hash, response_status, response_body, completed_at
  FROM textbook_keys WHERE key = :key AND expires_at > now()""")
CLAIM = text("""INSERT INTO textbook_keys (key, request_path, request_hash, locked_at, expires_at)
VALUES (:key, :path, :hash, now(), now() + interval '24 hours') ON CONFLICT (key) DO NOTHING RETURNING id""")
STORE = text("""UPDATE textbook_keys
   SET response_status = :status, response_body = CAST(:body AS jsonb), completed_at = now() WHERE key = :key""")
RELEASE = text("DELETE FROM textbook_keys WHERE key = :key")


async def read_key(request: Request, user: str = Depends(read_user)) -> Key:
    if not (key := request.headers.get("Idempotency-Key")):
        raise HTTPException(400, "The Idempotency-Key header is missing.")
    return {"key": f"{user}:{key}", "path": request.url.path, "hash": hashlib.sha256(await request.body()).hexdigest()}


def conflict() -> HTTPException:
    return HTTPException(409, "Another request with this key is running.")


def replay(stored: Any, key: Key) -> Response:
    if (stored.request_path, stored.request_hash) != (key["path"], key["hash"]):
        raise HTTPException(422, "This key belongs to another request.")
    if stored.completed_at is None:
        raise conflict()
    return JSONResponse(stored.response_body, stored.response_status, {"Idempotency-Replayed": "true"})


def describe(response: Response, key: Key) -> dict[str, object]:
    """Returns the parameters of STORE."""
    return {"key": key["key"], "status": response.status_code, "body": bytes(response.body).decode()}
