"""The state that payonce.testing sets: whether the stand-in is on, and a callback that tracks claimed keys.

The stand-in (payonce.testing.stand_in) replaces the guard in tests. It claims no keys, so even a duplicate request runs its handler.
"""

from collections.abc import Callable
from typing import Any

is_on = was_announced = False
tx: Any = None
"""The value of claim.tx for routes with transaction=True, while a test's fake guard (the stand-in) is on."""
note_claim: Callable[[object, object], object] = lambda scope, key: None  # noqa: E731

HINT = "in a test, turn on payonce.testing.stand_in()"
