"""What an attempt needs from the handler's transaction."""

from abc import ABC, abstractmethod
from collections.abc import Callable
from enum import Enum, auto

from .._postgres.statements import Call, Row
from .claim import Claim
from .key import Commit, Key
from .row import claim_apart


class Ending(Enum):
    CONFIRMED = auto()
    REPORTED = auto()
    """The data layer reported a commit, but the guard must confirm it with another SQL call.

    For example, PostgreSQL may have rolled back silently, or its wait for the synchronous standby may have been cancelled.
    """
    NEEDLESS = auto()
    """The response was not stored in this transaction, because there was nothing to commit. The attempt stores it separately.

    Either the handler has no uncommitted work, or the transaction belongs to a Django TestCase, which never commits.
    """
    FAILED = auto()


class RollbackError(Exception):
    """Raised inside the application's transaction context manager, to make it roll back."""


class Transaction(ABC):
    """The transaction that the handler writes in. The order of calls is claim (if there is a key), start, and then commit or rollback."""

    tenant_evidence = ""
    """The name of a multi-tenant feature that the application uses, such as "schema_translate_map", or "" if none was seen.

    If it is set, the guard warns about a scope with only one part, such as `user` instead of `(tenant, user)`.
    Such a scope may not identify the tenant.
    """
    closing_state = "open"
    """The p_transaction argument of the SQL call that stores the response: "open" or "committing".

    Use "committing" if COMMIT is sent without waiting for that call's result. If the call cannot store the response, it then raises an
    SQL error, which turns the COMMIT into a rollback.
    """
    was_bypassed = False
    """True if the transaction ended without the guard, as on the driver, so that a failure leaves the key in doubt."""
    advice = ""
    """A hint for the log about the usual reason why this kind of transaction fails to commit."""

    def is_blocking(self) -> bool:
        """Reports whether the data layer is synchronous. If it is, Attempt.run moves its calls from the event loop to a worker thread."""
        return False

    def reserve_for_job(self, is_async: bool) -> None:  # noqa: B027
        """Reserves this transaction for a job until end_job is called. Raises TypeError if the job cannot use it."""

    def end_job(self) -> None: ...  # noqa: B027

    def _require_kind(self, is_async: bool) -> None:
        if self.is_blocking() == is_async:
            raise TypeError("run needs an asynchronous transaction, and run_sync a synchronous one")

    def count_places(self) -> int | None:
        """Returns how many duplicate requests may wait for a key at the same time.

        The limit protects the application's connection pool. It is None if a waiting request holds no connection from that pool.
        """
        return None

    @abstractmethod
    def was_used(self) -> bool:
        """Reports whether the handler used this transaction.

        A handler that did not use it may have written on another connection. Rolling this transaction back would not undo those writes.
        The result is also False if the handler's wait for its first connection was cut short.
        """

    def find_commit(self) -> Commit | None:
        """Returns a function that commits one SQL call on the application's connection, if the claim was made there.

        After this transaction has ended, the attempt records the response with it, and needs no other connection.
        """
        return None

    def note_translation(self, translation: str) -> str:
        self.tenant_evidence = translation and "schema_translate_map"
        return translation

    async def claim(self, key: Key) -> Row:
        """Tries once to claim the key. A subclass may claim it on one of the application's connections.

        It must then give that connection back, unless start() will run the handler's transaction on it.
        """
        return await claim_apart(key)

    @abstractmethod
    async def start(self, claim: Claim) -> None:
        """Begins or joins the transaction, and sets claim.tx."""

    async def resume(self, claim: Claim, is_open: bool) -> None:
        """Prepares the transaction again when a decorator retries a handler that has raised."""
        if is_open:
            await self.rollback()
        await self.start(claim)

    def watch(self, is_task_cancelled: Callable[[], bool]) -> None:  # noqa: B027
        """Lets a wait for a connection end when the request's task is cancelled."""

    def leave(self, error: BaseException | bool) -> None:  # noqa: B027
        """Notes that the handler has returned or raised. The response is not complete yet."""

    @abstractmethod
    async def commit(self, close: Call | None) -> Ending:
        """Runs `close`, the SQL call that stores the response, and commits if that call returns "completed".

        close is None for a request without a key. The transaction ends in every case.
        """

    @abstractmethod
    async def rollback(self) -> None: ...
