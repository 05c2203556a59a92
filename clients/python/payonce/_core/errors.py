"""Classifies database errors, whichever driver reports them."""

import logging
import re
from typing import Any

from .contract import CONTRACT

log = logging.getLogger("payonce")
NO_PRIVILEGE = "42501"


class UnconfirmedError(Exception):
    """The wait for a synchronous standby was cancelled, so a failover may lose the commit."""


class BusyError(Exception):
    """The database works, but every connection of a pool stayed in use."""


class SetupError(Exception):
    """A fault that no retry repairs.

    The database is not PostgreSQL, the guard's SQL is missing or too old, or a job's claim failed with another permanent error.
    """


def require_postgresql(vendor: str) -> None:
    if vendor not in ("postgresql", "postgres"):
        raise SetupError(CONTRACT["messages"]["not_postgresql"].format(database=vendor) + ": payonce.testing.stand_in()")


def is_named(error: BaseException, *names: str) -> bool:
    """Reports whether the error's class or a base class has one of these names. Names are used because a driver may not be installed."""
    return any(kind.__name__ in names for kind in type(error).__mro__)


def get_sqlstate(error: BaseException) -> str | None:
    """Returns the error's SQLSTATE, also if SQLAlchemy or Django has wrapped the driver's error."""
    own = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)
    return own or (get_sqlstate(error.__cause__) if error.__cause__ and is_named(error, "DBAPIError", "Error") else None)


def is_sql_missing(error: BaseException) -> bool:
    """Reports whether a schema or a function does not exist."""
    return get_sqlstate(error) in ("3F000", "42883")


def report_full_pool(error: BaseException) -> None:
    """Raises BusyError if the error means that the application's pool had no free connection."""
    if is_named(error, "TimeoutError", "PoolTimeout"):
        raise BusyError("no connection for the handler's transaction became free in time") from error


def is_transient(error: BaseException) -> bool:
    if getattr(error, "connection_invalidated", False):  # SQLAlchemy
        return True
    if state := get_sqlstate(error):
        return bool(re.match(CONTRACT["transient_sqlstates"], state))
    return is_named(error, "OSError", "TimeoutError", "OperationalError", "InterfaceError", "InternalClientError", "UnconfirmedError")


def is_key_locked(error: Any) -> bool:
    """Reports whether the error is a timeout while waiting for the lock on the key's row.

    A timeout on a table lock has the same SQLSTATE, but only a row lock has a tuple ID such as (0,1) in the error's context.
    """
    if get_sqlstate(error) != "55P03":
        return False
    if not (hasattr(error, "diag") or hasattr(error, "context")):
        return bool(error.__cause__) and is_key_locked(error.__cause__)
    return bool(re.search(r"\(\d+, ?\d+\)", getattr(error, "diag", error).context or ""))


def report_failure(error: Exception) -> str:
    """Returns the name of the error response to send when the handler cannot run. It also logs the cause, unless that is a locked key."""
    if is_key_locked(error):
        return "conflict"
    if isinstance(error, (BusyError, SetupError)):
        log.error("the handler did not run: %s", error)
        return "busy" if isinstance(error, BusyError) else "failed"
    if is_transient(error):
        log.error("the database is unavailable, so the handler did not run: %s", error)
        return "unavailable"
    log.error("the handler did not run; check the guard's options and its database role", exc_info=error)
    return "failed"
