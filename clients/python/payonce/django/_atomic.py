"""Joins Django's transaction.atomic."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

from django.db import connections, transaction

from .._attempt import Commit, Transaction
from .._blocking import drive
from .._claim import Claim
from .._database import Database
from .._errors import require_postgresql
from .._lock import KeyLock, commit_result, find_isolation_level
from .._schema import choose_schema, read_schema, read_search_path
from .._transaction import Call, Row, fetch_sync, refuse_transaction_end
from .._wire import Wire, open_wire


def has_tenants(connection: object) -> bool:
    return hasattr(connection, "set_tenant")


class AtomicTransaction(Transaction):
    """An atomic block from the claim until the middleware has the response. The view's own blocks nest in it.

    With ATOMIC_REQUESTS it starts inside Django's block and ends after it. Django keeps the nesting on the connection,
    not in the blocks, so that block ends the inner level, and this one commits.
    """

    def __init__(self, using: str, outer_depth: int | None) -> None:
        """outer_depth counts the savepoints around the middleware if that runs in an atomic block, as under TestCase."""
        self._using, self._connection = using, connections[using]
        self._is_nested, self._outer_depth = outer_depth is not None, outer_depth or 0
        self._block = ExitStack()
        self._lock: KeyLock | None = None
        self._test_savepoint: str | None = None
        self._test_hooks = 0
        self._has_left = self._is_used = self._is_undone = False

    def was_used(self) -> bool:
        return self._is_used

    async def read_schema(self, database: Database) -> str:
        connection = self._connection
        require_postgresql(connection.vendor)
        # The guard's own connection would not find a tenant's schema that a test has created and not committed.
        can_query = connection.get_autocommit() or self._is_in_test_case()
        return await choose_schema(database, (read_schema if can_query else read_search_path)(connection))

    def _forget_search_path(self) -> None:
        """The guard's rollback may have undone a SET that django-tenants would not repeat."""
        connection: Any = self._connection
        if has_tenants(connection):
            connection.set_tenant(connection.tenant, connection.include_public_schema)

    async def start(self, claim: Claim) -> None:
        self._claim = claim
        self._open_block(claim, has_savepoint=self._is_nested)

    def _open_block(self, claim: Claim, has_savepoint: bool) -> None:
        self._block.enter_context(transaction.atomic(self._using, savepoint=has_savepoint))
        self._connection.execute_wrappers.insert(0, self._note_statement)  # Django removes its wrappers from the end
        self._block.callback(self._connection.execute_wrappers.remove, self._note_statement)
        claim.tx = self._connection

    def _can_lock(self) -> bool:
        """If other code than a test has the final commit, its rollback would also erase a key that must stay in doubt."""
        connection: Any = self._connection
        if connection.vendor != "postgresql":
            return False
        if self._is_nested:
            return self._is_in_test_case()
        return bool(connection.commit_on_exit if connection.in_atomic_block else connection.get_autocommit())

    def _is_in_test_case(self) -> bool:
        return any(getattr(block, "_from_testcase", False) for block in getattr(self._connection, "atomic_blocks", ()))

    async def enter(self, claim: Claim, lock: KeyLock) -> Row | None:
        if not self._can_lock():
            return None
        connection: Any = self._connection
        connection.cursor().close()  # django-tenants sets the search path only when a cursor opens
        # Blocks around the view end before this one. Releasing their savepoints would release the guard's too.
        savepoints = connection.savepoint_ids[self._outer_depth :]
        connection.savepoint_ids[self._outer_depth :] = [None] * len(savepoints)
        if self._is_nested:
            self._test_savepoint = next(filter(None, savepoints), None) or connection.savepoint()
            self._test_hooks = len(connection.run_on_commit)
        self._open_block(claim, has_savepoint=False)
        with self._use_wire() as wire:
            row = await lock.take(wire, self._is_nested)
        if row[0] == "written":
            self._close_block()
            connection.savepoint_ids[self._outer_depth :] = savepoints
            return None
        if row[0] == "claimed":
            self._lock = lock
        else:
            self._discard_work()
            self._close_block()
        return row

    @contextmanager
    def _use_wire(self) -> Iterator[Wire]:
        """After an error, the block and its lock have ended."""
        try:
            if self._connection.closed_in_transaction:
                raise ConnectionError("the application's connection was closed")
            yield open_wire(self._connection.connection)
        except BaseException:
            self._lock = None
            with self._block:
                self._discard_work()
                self._connection.needs_rollback = not self._is_nested
            raise

    def _discard_work(self) -> None:
        """Shows Django the rollback of the request's work. Inside a test's transaction, it also makes that rollback."""
        connection = self._connection
        connection.needs_rollback = False
        self._forget_search_path()
        del connection.run_on_commit[self._test_hooks :]
        if self._test_savepoint:
            connection.savepoint_rollback(self._test_savepoint)

    def _close_block(self) -> None:
        self._lock = None
        self._block.close()

    def _note_statement(self, execute: Callable[..., Any], statement: str, *args: Any) -> Any:
        self._is_used |= not self._has_left
        refuse_transaction_end(statement)
        if self._lock and not self._is_nested:
            if level := find_isolation_level(statement):
                drive(self._lock.set_isolation(open_wire(self._connection.connection), level))
            self._lock.is_alone = False
        return execute(statement, *args)

    async def undo(self) -> None:
        """The block stays open, so what error handlers write afterwards commits with their response."""
        if not self._lock or (self._is_undone and not self._connection.needs_rollback):
            return
        with self._use_wire() as wire:
            if not self._is_nested:
                await self._lock.restart(wire)
            self._discard_work()
        self._is_undone = True

    async def end(self, store: Call) -> Row | None:
        await self.undo()
        if not self._lock:
            return None
        with self._use_wire() as wire:
            row = await commit_result(wire, store, self._is_nested)
        self._close_block()
        return row

    async def _commit_locked(self, store: Call) -> Commit:
        if self._connection.needs_rollback:
            return Commit.FAILED
        with self._use_wire() as wire:
            if self._is_nested:
                await wire.send([store])
            is_confirmed = self._is_nested or await wire.commit([store])
        self._close_block()  # Django finds nothing left to commit, and runs the on_commit hooks
        return Commit.CONFIRMED if is_confirmed else Commit.REPORTED

    def leave(self, raised: bool) -> None:
        self._has_left = True

    async def commit(self, close: Call | None) -> Commit:
        if self._lock and close:
            return await self._commit_locked(close)
        with self._block:
            if self._is_in_test_case() and not (self._claim._was_held or transaction.get_rollback(self._using)):
                return Commit.NEEDLESS  # a retry looks on the guard's connection, which would not see a response in the test's transaction
            if transaction.get_rollback(self._using) or (close and fetch_sync(self._connection, *close)[0] != "completed"):
                transaction.set_rollback(True, self._using)
                return Commit.FAILED
        # Confirming would wait for the key's row, which the outer block keeps locked.
        return Commit.CONFIRMED if self._is_nested else Commit.REPORTED

    async def rollback(self) -> None:
        with self._block:
            transaction.set_rollback(True, self._using)
