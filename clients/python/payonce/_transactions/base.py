"""What an attempt needs from the handler's transaction."""

from abc import ABC, abstractmethod
from enum import Enum, auto

from .._core.claim import Claim
from .._core.key import Commit, Key
from .._postgres.statements import Call, Row


class Ending(Enum):
    CONFIRMED = auto()
    REPORTED = auto()
    """The data layer reported a commit, but it may hide a rollback or a cancelled wait for a standby."""
    NEEDLESS = auto()
    """No work was open. The handler has committed it, or did none."""
    FAILED = auto()


class RollbackError(Exception):
    """Makes the application's context manager roll back."""


class Transaction(ABC):
    """The transaction that the handler writes in. It runs from start to commit or rollback, and claim comes first if there is a key."""

    tenant_evidence = ""
    """What shows that the application has tenants, once claim has run."""
    closing_state = "open"
    """With committing, the closing call raises unless it completes, so COMMIT need not wait for its result."""
    was_bypassed = False
    """The handler ended it directly on the driver, and may have committed."""
    commit_here: Commit | None = None
    """Commits a call after this transaction has ended, without a connection of the guard's."""
    advice = ""
    """What usually keeps this kind of transaction from committing."""

    def is_blocking(self) -> bool:
        """If so, an event loop hands each step of the attempt to one thread."""
        return False

    def reserve_for_job(self, is_async: bool) -> None:  # noqa: B027
        """Raises TypeError unless run, or run_sync, can use this transaction. Otherwise call end_job afterwards."""

    def end_job(self) -> None: ...  # noqa: B027

    def _require_kind(self, is_async: bool) -> None:
        if self.is_blocking() == is_async:
            raise TypeError("run needs an asynchronous transaction, and run_sync a synchronous one")

    def count_places(self) -> int | None:
        """If a request holds a connection of the application's while it waits for its key, returns how many may do so."""
        return None

    @abstractmethod
    def was_used(self) -> bool:
        """Reports whether the handler worked in it. Otherwise its work went elsewhere, and a rollback proves nothing."""

    def note_translation(self, translation: str) -> str:
        self.tenant_evidence = translation and "schema_translate_map"
        return translation

    async def claim(self, key: Key) -> Row:
        """Tries once to claim the key, in the way that suits this data layer. It keeps a connection only for start."""
        return await key.claim_apart()

    @abstractmethod
    async def start(self, claim: Claim) -> None:
        """Begins or joins the transaction, and sets claim.tx."""

    async def resume(self, claim: Claim, is_open: bool) -> None:
        """Serves a handler that has raised, and that a decorator now calls again."""
        if is_open:
            await self.rollback()
        await self.start(claim)

    def leave(self, error: BaseException | bool) -> None:  # noqa: B027
        """Notes that the handler has returned or raised. The response is not complete yet."""

    @abstractmethod
    async def commit(self, close: Call | None) -> Ending:
        """Runs close, and commits if it returns completed. This always ends the transaction."""

    @abstractmethod
    async def rollback(self) -> None: ...
