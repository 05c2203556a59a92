"""What payonce.testing changes: whether the stand-in replaces the guard, and who learns of claimed keys."""

from collections.abc import Callable
from typing import Any

is_on = was_announced = False
tx: Any = None
"""What routes with transaction=True get as claim.tx."""
note_claim: Callable[[object, object], object] = lambda scope, key: None  # noqa: E731

HINT = "in a test, turn on payonce.testing.stand_in()"
