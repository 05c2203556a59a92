"""What an attempt needs from the handler's transaction."""

from abc import ABC, abstractmethod
from enum import Enum, auto

from .._core.claim import Claim
from .._core.key import Commit, Key
from .._postgres.statements import Call, Row


class Ending(Enum):
    CONFIRMED = auto()
    REPORTED = auto()
    """The data layer reported a commit, but the guard must confirm it.

    The data layer may have hidden a rollback, or PostgreSQL's wait for the synchronous standby may have been cancelled.
    """
    NEEDLESS = auto()
    """There was nothing to commit: the handler has committed its work itself, or did none."""
    FAILED = auto()


class RollbackError(Exception):
    """Raised inside the application's transaction context manager, to make it roll back."""


class Transaction(ABC):
    """The transaction that the handler writes in. The order of calls is claim (if there is a key), start, and then commit or rollback."""

    tenant_evidence = ""
    """Names a setting, such as "schema_translate_map", which suggests that the application has several tenants. Empty if there is none.

    If it is set and the scope has only one part, the guard warns, because the scope may not identify the tenant.
    """
    closing_state = "open"
    """The p_transaction argument of the SQL call that stores the response: "open" or "committing".

    With "committing", the call raises an SQL error if it cannot store the response. That error aborts the transaction. So it is safe to
    send COMMIT without waiting for the call's result.
    """
    was_bypassed = False
    """True if the handler ended the transaction directly on the driver, and so may have committed it."""
    commit_here: Commit | None = None
    """An optional function that commits an SQL call on the application's connection, after this transaction has ended.

    The attempt uses it to record the response without taking a connection from the guard's pool.
    """
    advice = ""
    """A hint for the log about the usual reason why this kind of transaction fails to commit."""

    def is_blocking(self) -> bool:
        """Reports whether the data layer blocks. If it does, an event loop runs each step of the attempt in a worker thread."""
        return False

    def reserve_for_job(self, is_async: bool) -> None:  # noqa: B027
        """Raises TypeError if a job cannot use this transaction. If this does not raise, call end_job when the job has ended."""

    def end_job(self) -> None: ...  # noqa: B027

    def _require_kind(self, is_async: bool) -> None:
        if self.is_blocking() == is_async:
            raise TypeError("run needs an asynchronous transaction, and run_sync a synchronous one")

    def count_places(self) -> int | None:
        """Returns how many duplicate requests may wait for a key at the same time.

        None means that a waiting request holds none of the application's connections, so the application's pool sets no limit.
        """
        return None

    @abstractmethod
    def was_used(self) -> bool:
        """Reports whether the handler used this transaction.

        A handler that did not use it may have written on another connection. Rolling this transaction back would not undo those writes.
        """

    def note_translation(self, translation: str) -> str:
        self.tenant_evidence = translation and "schema_translate_map"
        return translation

    async def claim(self, key: Key) -> Row:
        """Tries once to claim the key, in the way that suits this data layer. It keeps a connection only if start will use it."""
        return await key.claim_apart()

    @abstractmethod
    async def start(self, claim: Claim) -> None:
        """Begins or joins the transaction, and sets claim.tx."""

    async def resume(self, claim: Claim, is_open: bool) -> None:
        """Prepares the transaction again when a decorator retries a handler that has raised."""
        if is_open:
            await self.rollback()
        await self.start(claim)

    def leave(self, error: BaseException | bool) -> None:  # noqa: B027
        """Notes that the handler has returned or raised. The response is not complete yet."""

    @abstractmethod
    async def commit(self, close: Call | None) -> Ending:
        """Runs `close`, the SQL call that stores the response, and commits if that call returns "completed".

        close is None for a request without a key. The transaction ends in every case.
        """

    @abstractmethod
    async def rollback(self) -> None: ...
