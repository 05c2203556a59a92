"""The guard for Django and Django REST framework."""

from ._exchange import get_claim
from ._guard import Guard
from ._marker import StoreResponses
from ._middleware import Middleware

__all__ = ["Guard", "Middleware", "StoreResponses", "get_claim"]
