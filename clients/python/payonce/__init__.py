"""Idempotency keys in PostgreSQL, for FastAPI, Starlette, webhooks and jobs."""

from ._attempt import Claim, LeaseLostError
from ._contract import sql
from ._guard import Guard
from ._legacy import IdempotencyGuard
from ._transaction import once, once_sync

__all__ = ["Claim", "Guard", "IdempotencyGuard", "LeaseLostError", "once", "once_sync", "sql"]
