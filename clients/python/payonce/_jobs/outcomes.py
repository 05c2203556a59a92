"""The result and the exceptions of Guard.run."""

from dataclasses import dataclass
from datetime import datetime
from typing import Any


@dataclass(frozen=True)
class RunResult:
    value: Any
    """The function's result, decoded from the stored JSON, so the first call and a replay get the same value.

    A result that is not JSON is not stored. The call that ran the function gets it unchanged.
    """
    replayed: bool
    """True if an earlier call ran the function, and this is its stored result."""


class RunError(Exception):
    """The base of the errors that run raises in place of a result."""


class _RetryError(RunError):
    def __init__(self, message: str, retry_after: float = 1) -> None:
        super().__init__(message)
        self.retry_after = retry_after
        """The number of seconds to wait before the next try."""


class InProgressError(_RetryError):
    """The job is running elsewhere, or this attempt lost its lease. Retry later."""


class UnavailableError(_RetryError):
    """The database did not respond, or did not confirm the stored result or the commit. Retry later."""


class _FinalError(RunError):
    in_doubt = False
    """True if an attempt did not finish, and may have done the work. The other attributes then describe it."""
    downstream_key: str | None = None
    first_attempt_at: datetime | None = None


class InDoubtError(_FinalError):
    """An attempt did not finish, and may have done the work. Stop retrying the job, and alert an operator."""


class MismatchError(_FinalError):
    """The key was used with other arguments, or under another database schema. No retry can succeed."""


class ResultNotStoredError(RunError):
    """An earlier call ran the job, but its result, which may be a refusal, was not stored. Alert, and do not retry."""
