"""Keeps `from idempotency_guard import ...` working. Needs the payonce package: see docs/middleware.md."""

from payonce import Claim, IdempotencyGuard

__all__ = ["Claim", "IdempotencyGuard"]
