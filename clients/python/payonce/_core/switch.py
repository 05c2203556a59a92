"""The state that payonce.testing sets: whether the stand-in replaces the guard, and the callback for claimed keys."""

from collections.abc import Callable
from typing import Any

is_on = was_announced = False
tx: Any = None
"""Under the stand-in, the value of claim.tx for routes with transaction=True."""
note_claim: Callable[[object, object], object] = lambda scope, key: None  # noqa: E731

HINT = "in a test, turn on payonce.testing.stand_in()"
