"""The guard for Django and Django REST framework."""

from ._guard import Guard
from ._middleware import Middleware, get_claim

__all__ = ["Guard", "Middleware", "get_claim"]
