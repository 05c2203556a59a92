"""Idempotency keys in PostgreSQL, for FastAPI, Starlette, Django, webhooks and jobs."""

from importlib.util import find_spec
from typing import TYPE_CHECKING

from ._claims.claim import Claim, LeaseLostError
from ._core.contract import sql
from ._core.errors import SetupError
from ._core.http import Response, Result
from ._jobs.outcomes import InDoubtError, InProgressError, MismatchError, ResultNotStoredError, RunError, RunResult, UnavailableError
from ._postgres.statements import once, once_sync
from ._reconciling.verdicts import Doubt, Paid, Reconciled, Unknown, Unpaid, Verdict

__all__ = [
    "Claim", "Guard", "InDoubtError", "InProgressError", "LeaseLostError", "MismatchError", "Response", "Result", "ResultNotStoredError",
    "RunError", "RunResult", "SetupError", "UnavailableError", "once", "once_sync", "sql",
]
__all__ += ["Doubt", "Paid", "Reconciled", "Unknown", "Unpaid", "Verdict"]

if TYPE_CHECKING or find_spec("starlette"):
    from ._asgi.endpoint import join
    from ._asgi.guard import Guard
    from ._asgi.marker import StoreResponses

    __all__ += ["StoreResponses", "join"]
else:
    from ._jobs.guard import Guard
