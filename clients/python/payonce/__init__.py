"""Idempotency keys in PostgreSQL, for FastAPI, Starlette, Django, webhooks and jobs."""

from importlib.util import find_spec
from typing import TYPE_CHECKING

from ._claim import Claim, LeaseLostError
from ._contract import sql
from ._errors import SetupError
from ._http import Response, Result
from ._transaction import once, once_sync

__all__ = ["Claim", "LeaseLostError", "Response", "Result", "SetupError", "once", "once_sync", "sql"]

if TYPE_CHECKING or find_spec("starlette"):
    from ._endpoint import join
    from ._guard import Guard
    from ._legacy import IdempotencyGuard

    __all__ += ["Guard", "IdempotencyGuard", "join"]
