"""Whether the stand-in replaces the guard. Only payonce.testing changes that."""

from typing import Any

is_on = was_announced = False
tx: Any = None
"""What routes with transaction=True get as claim.tx."""

HINT = "in a test, turn on payonce.testing.stand_in()"
