"""A handler's view of its idempotency key."""

from datetime import UTC, datetime
from typing import Any

from .._core.notes import derive_reference
from .._postgres.statements import Call, check, check_sync


class LeaseLostError(Exception):
    """Another attempt has taken the key over. Roll back."""


class Claim:
    """A handler's view of its idempotency key."""

    scope: str = ""
    """The scope as it is stored. A webhook passes it and the key to confirm_paid."""
    key: str
    """Empty if the route is optional and the request has no key."""
    downstream_key: str
    """A UUID to send to a provider as its idempotency key. It is the same for every attempt at this request."""

    def __init__(self, recovered: bool) -> None:
        self.recovered = recovered
        """True if an earlier attempt may have done the work. Check whether it did before you repeat the work."""
        self.first_attempt_at = datetime.now(UTC)
        """When the first attempt claimed the key. A provider remembers its idempotency keys only for a time."""
        self.released = False
        self.abandoned = False
        self._tx: Any = None
        self._took_tx = self._was_held = self._lost = False
        self._hold: Call | None = None
        self._record_commit: Call | None = None

    @property
    def tx(self) -> Any:
        """The connection or session of a route with transaction=. The guard commits it."""
        self._took_tx = True
        return self._tx

    @tx.setter
    def tx(self, tx: Any) -> None:
        self._tx = tx

    def reference(self, step: str) -> str:
        """Returns 20 capital letters and digits that identify one call to a provider, the same in every attempt.

        Give each call its own step, such as "charge". Environments that share an account put their name in it.
        """
        return derive_reference(self.downstream_key, step)

    def release(self) -> None:
        """Declares that this attempt had no effect, so a retry runs the handler again.

        In two cases the key stays in doubt anyway: the handler has already committed the route's transaction, or claim.recovered is true.
        """
        self.released = True

    def abandon(self) -> None:
        """Declares that the result is unknown, so the key stays in doubt whatever the response says. It overrides release."""
        self.abandoned = True

    async def hold(self, tx: Any) -> None:
        """Prevents other attempts from taking over the key until your transaction tx ends.

        Raises LeaseLostError if another attempt has already taken it over.
        """
        self._require(not self._hold or await check(tx, *self._hold))

    def hold_sync(self, tx: Any) -> None:
        """Like hold, for synchronous handlers."""
        self._require(not self._hold or check_sync(tx, *self._hold))

    def _require(self, held: bool) -> None:
        self._was_held = True
        if not held:
            self._lost = True
            raise LeaseLostError("another attempt has taken over this idempotency key, or the transaction's snapshot predates the claim")
