"""Joins Django's transaction.atomic."""

from collections.abc import Callable
from contextlib import ExitStack
from typing import Any

from django.db import connections, transaction

from ._attempt import Commit, Transaction
from ._claim import Claim
from ._transaction import Call, fetch_sync, refuse_transaction_end


class AtomicTransaction(Transaction):
    """An atomic block from the claim until the middleware has the response. The view's own blocks nest in it.

    With ATOMIC_REQUESTS it starts inside Django's block and ends after it. Django keeps the nesting on the connection,
    not in the blocks, so that block ends the inner level, and this one commits.
    """

    def __init__(self, using: str, is_nested: bool) -> None:
        """is_nested: the middleware itself runs in an atomic block, as under TestCase, so the final commit is not the guard's."""
        self._using, self._is_nested, self._connection = using, is_nested, connections[using]
        self._block = ExitStack()
        self._has_left = False

    async def start(self, claim: Claim) -> None:
        self._block.enter_context(transaction.atomic(self._using, savepoint=self._is_nested))
        self._connection.execute_wrappers.insert(0, self._note_statement)  # Django removes its wrappers from the end
        self._block.callback(self._connection.execute_wrappers.remove, self._note_statement)
        claim.tx = self._connection

    def _note_statement(self, execute: Callable[..., Any], statement: str, *args: Any) -> Any:
        self.used |= not self._has_left
        refuse_transaction_end(statement)
        return execute(statement, *args)

    def leave(self, raised: bool) -> None:
        self._has_left = True

    async def commit(self, close: Call | None) -> Commit:
        with self._block:
            if transaction.get_rollback(self._using) or (close and fetch_sync(self._connection, *close)[0] != "completed"):
                transaction.set_rollback(True, self._using)
                return Commit.FAILED
        # Confirming would wait for the key's row, which the outer block keeps locked.
        return Commit.CONFIRMED if self._is_nested else Commit.REPORTED

    async def rollback(self) -> None:
        with self._block:
            transaction.set_rollback(True, self._using)
