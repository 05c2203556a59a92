"""Repeats a claim until its deadline, and cancels one whose reply was lost."""

import threading
from collections.abc import Awaitable, Callable

from .._core.errors import NO_PRIVILEGE, BusyError, get_sqlstate, is_key_locked, is_transient
from .._core.threads import sleep, spawn
from .._postgres.deadline import Deadline
from .._postgres.statements import Row
from .key import Key, KeyClaim
from .row import claim_apart

_CANCEL_TIMEOUT = 60.0
# The first pause lets a blocked claim hit its lock timeout. The second is for a claim that the network delivers late.
_CANCEL_PAUSES = (0.5, 4.5)
_cancellations = threading.Semaphore(100)  # limits threads in an outage; an uncancelled claim ends with its lease


async def claim_key(key: Key, try_once: Callable[[Key], Awaitable[Row]]) -> tuple[Row, KeyClaim]:
    """Repeats try_once until the deadline. Returns its row, and the claim that holds the key if the row says so.

    A claim that got no reply may still have committed. It is cancelled, so that a retry need not wait for the lease.
    """
    answered = 0
    try:
        try:
            row = await key.deadline.repeat(lambda: try_once(key))
        except Exception as error:
            if get_sqlstate(error) != NO_PRIVILEGE or not key.is_transactional:
                raise
            # The application's connection lacks permission to call the guard's SQL, perhaps because the handler gets
            # its privileges later with SET ROLE. Claim on the guard's own connections instead.
            key.database, key.deadline, key.role = key.given_database, Deadline(key.deadline.seconds), None
            key.renew_beside = key.close_beside = None
            row = await key.deadline.repeat(lambda: claim_apart(key))
        answered = 1 if row[0] == "conflict" else key.deadline.sent
        held = key.held
        del key.held  # the claim refers to its key, so this would be a reference cycle
        if row[0] == "claimed":
            held.start_renewing()
        return row, held
    except Exception as error:
        answered = is_key_locked(error) or not (is_transient(error) or isinstance(error, BusyError))
        raise
    finally:
        if key.deadline.sent > answered and _cancellations.acquire(blocking=False):
            spawn(_cancel(key))


async def _cancel(key: Key) -> None:
    try:
        for pause in _CANCEL_PAUSES:
            await sleep(pause)
            # If claims use the guard's pool, leave the connection to them: on a busy machine they time out while
            # opening their own.
            await key.try_call("cancel", (key.token,), _CANCEL_TIMEOUT, is_brief=not key.claims_apart)
    finally:
        _cancellations.release()
