"""The connection that the handler gets as claim.tx when the guard opens the transaction.

The handler must not commit that transaction. So the guard runs the SQL in the constant SEAL, which makes COMMIT fail until UNSEAL has run.
"""

import functools
import inspect
import re
from collections.abc import Callable
from types import MethodType
from typing import Any

from .._core.private import get_asyncpg_proxy_class
from .._core.threads import drive
from .._postgres.drivers import Link
from .._postgres.statements import SEAL, Call, takes_snapshot

_PRECEDES_SNAPSHOT = re.compile(r"\bLOCK\s|ISOLATION", re.IGNORECASE)
_IS_UNWRITTEN: Call = ("SELECT pg_catalog.pg_current_xact_id_if_assigned() IS NULL", ())


class Opening:
    """Lets a handler start with statements that must run before the transaction takes its snapshot, such as LOCK or SET TRANSACTION.

    By then the guard has run SEAL, which stops the handler from committing. Running SEAL has also taken the snapshot. So this class
    restarts the transaction, runs the handler's statements first, and then runs SEAL again.
    """

    def __init__(self, link: Link) -> None:
        self.link = link
        self._statements: list[str] = []

    async def admit(self, statement: str) -> None:
        """Records a statement that the handler is about to run. Do not call this for a statement that takes a snapshot, or after one.

        For a LOCK or a change of isolation level, this also restarts the transaction, resends the recorded statements, and runs SEAL.
        A transaction that has already written is not restarted.
        """
        self._statements.append(statement.rstrip().removesuffix(";"))
        if _PRECEDES_SNAPSHOT.search(statement) and (await self.link.fetch(_IS_UNWRITTEN))[0]:
            await self.link.execute("\n;".join(("ROLLBACK AND CHAIN", *self._statements, SEAL)))


class Loan:
    """A pooled connection that stops working when its request ends, so that a late write cannot join another request's transaction."""

    def __init__(self, connection: Any, opening: Opening | None) -> None:
        vars(self).update(_payonce_connection=connection, _payonce_class=type(connection), _payonce_opening=opening)

    @property  # type: ignore[misc]
    def __class__(self) -> Any:
        return self._payonce_class

    def _get_connection(self) -> Any:
        connection = self._payonce_connection
        if connection is None:
            raise RuntimeError("claim.tx has ended with its request; a background task needs its own connection")
        # Reject statements after the transaction has ended, because each would commit by itself, and a retry would repeat it.
        if not (connection.pgconn.transaction_status if hasattr(connection, "pgconn") else connection.is_in_transaction()):
            raise RuntimeError("claim.tx has ended: only the guard may commit it or roll it back")
        return connection

    def __getattr__(self, name: str) -> Any:
        connection, opening = self._get_connection(), self._payonce_opening
        value = getattr(connection, name)
        if name == "rollback":
            return self._roll_back
        if inspect.ismethod(value) and value.__self__ is connection:
            # Bind the method to this proxy, not to the real connection. If the handler keeps the method, or a cursor that it returned,
            # using it after the request then raises an error.
            value = MethodType(value.__func__, self)
        if opening and name == "execute":
            execute = functools.partial(self._execute_first, opening.link.is_blocking, value)
            return (lambda *args, **kwargs: drive(execute(*args, **kwargs))) if opening.link.is_blocking else execute
        vars(self)["_payonce_opening"] = None  # stop tracking: the guard sees only statements that go through execute
        return value

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._get_connection(), name, value)

    def _roll_back(self) -> Any:
        """Disables this proxy, and then rolls back on the real connection. A rollback through the disabled proxy would raise."""
        connection = self._get_connection()
        recall(self)
        return connection.rollback()

    async def _execute_first(self, is_blocking: bool, execute: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        opening, vars(self)["_payonce_opening"] = self._payonce_opening, None
        is_early = opening and len(args) == 1 and not kwargs and not takes_snapshot(args[0])
        if is_early:
            self._get_connection()
            await opening.admit(args[0])
        result = execute(*args, **kwargs) if is_blocking else await execute(*args, **kwargs)
        vars(self)["_payonce_opening"] = opening if is_early else None
        return result


@functools.cache
def _define_asyncpg_loan() -> type[Loan]:
    return type("Loan", (Loan, get_asyncpg_proxy_class()), {})


def lend(connection: Any, opening: Opening | None) -> Loan:
    return (Loan if hasattr(connection, "pgconn") else _define_asyncpg_loan())(connection, opening)


def recall(tx: object) -> None:
    if isinstance(tx, Loan):
        vars(tx)["_payonce_connection"] = None
