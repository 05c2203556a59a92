"""The methods reconcile and confirm_paid, which every Guard class inherits."""

import json
import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any

from .._claims.transaction import RollbackError
from .._core import switch
from .._core.contract import CONTRACT
from .._core.errors import SetupError, get_sqlstate, is_sql_missing, log
from .._core.http import Response, join_headers
from .._core.notes import read_time, write_json, write_note
from .._core.scope import check_name, join_scope, list_parts
from .._core.threads import drive
from .._postgres.database import Database
from .._postgres.statements import SEAL, UNSEAL, Row, fetch
from .sources import begin, read_translation, resolve
from .verdicts import Doubt, Paid, Reconciled, Unknown, Unpaid, Verdict

_COUNTED_AS = {"closed": "unpaid", "too_early": "unknown", "other_schema": "stale"}


def _read_doubt(row: Row) -> Doubt:
    scope, key, target, note, downstream_key, seconds, *stored = row
    response = None
    if stored and stored[0]:
        response = Response(stored[0], join_headers(json.loads(stored[1]).items()), bytes(stored[2] or b""))
    first_attempt_at = read_time(seconds) if seconds else None
    return Doubt(scope, key, target, note and json.loads(note), downstream_key, first_attempt_at, response)


def _write_verdict(verdict: object, doubt: Doubt, may_be_unpaid: bool) -> Row:
    """Returns the arguments of settle_doubt from the verdict to the body, or nothing for Unknown."""
    if verdict is Unknown or isinstance(verdict, Unknown):
        return ()
    if not (isinstance(verdict, Paid) or (may_be_unpaid and isinstance(verdict, Unpaid))):
        allowed = "Paid, Unpaid" if may_be_unpaid else "Paid"
        raise TypeError(f"settle must return {allowed} or Unknown, not {type(verdict).__name__}")
    name = "paid" if isinstance(verdict, Paid) else "closed" if verdict.closed else "unpaid"
    is_job, body = doubt.target == CONTRACT["run_target"], verdict.body
    headers = {header.title(): str(value) for header, value in verdict.headers.items()}
    if is_job or not isinstance(body, bytes):
        body, headers = write_json(body).encode(), {"Content-Type": "application/json", **headers}
    return name, 200 if is_job else int(verdict.status), json.dumps(headers), body


class Reconciler:
    _database: Database

    async def reconcile(
        self, database: Any, look_up: Callable[[Doubt], Any],
        settle: Callable[[Any, Doubt, Any], Verdict | Awaitable[Verdict]], *,
        match: Mapping[str, Any] | None = None, limit: int = 1000,
    ) -> Reconciled:
        """Settles the keys with a note that are due, at most `limit` of them. Call it about once a minute.

        look_up(doubt) asks the provider, outside any transaction. settle(tx, doubt, found) gets its result while the
        key is locked, writes the application's rows, and returns Paid, Unpaid or Unknown. It must not commit.
        An exception from either function is logged and counted, and that key is tried again later.

        database provides the transactions: a SQLAlchemy engine, sessionmaker or session, a psycopg or asyncpg pool,
        Django's connection, or a function whose context manager commits on exit.
        match selects the keys whose notes contain it.
        """
        wanted, counts = write_note({} if match is None else match, "match"), Counter[str]()
        if not (callable(look_up) and callable(settle)):
            raise TypeError("look_up and settle must be functions")
        if not (isinstance(limit, int) and limit > 0):
            raise ValueError("limit must be a positive number of keys")

        async def decide(doubt: Doubt, ticket: str) -> tuple[str, str]:
            try:
                found = await resolve(look_up(doubt))
                return await self._settle(database, doubt, ticket, lambda tx, locked: settle(tx, locked, found))
            except Exception as error:
                # SQLAlchemy's wrapper quotes the parameters, which include the response.
                cause = getattr(error, "orig", None) or error
                log.error("could not reconcile key=%r downstream_key=%s", doubt.key, doubt.downstream_key, exc_info=cause)
                return "failed", ""

        for _ in range(0 if switch.is_on else limit):
            async with begin(database) as tx:
                await fetch(tx, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED", ())
                row = await self._call(tx, "next_doubt", wanted)
            if not row:
                break
            outcome, remark = await decide(doubt := _read_doubt(row[:6]), row[6])
            counts[_COUNTED_AS.get(outcome, outcome)] += 1
            counts["contradicted"] += remark == "contradicted"
            if remark:
                level = logging.ERROR if remark == "contradicted" else logging.WARNING
                message = CONTRACT["messages"].get(remark, remark)
                log.log(level, "%s: key=%r downstream_key=%s", message, doubt.key, doubt.downstream_key)
        return Reconciled(**counts)

    def reconcile_sync[T](
        self, database: Any, look_up: Callable[[Doubt], T], settle: Callable[[Any, Doubt, T], Verdict], *,
        match: Mapping[str, Any] | None = None, limit: int = 1000,
    ) -> Reconciled:
        """Like reconcile, for a synchronous database and synchronous functions."""
        return drive(self.reconcile(database, look_up, settle, match=match, limit=limit))

    async def confirm_paid(
        self, database: Any, scope: Any, key: Any, settle: Callable[[Any, Doubt], Verdict | Awaitable[Verdict]],
    ) -> bool:
        """Records a charge that a provider's webhook reports. scope and key are claim.scope and claim.key.

        settle(tx, doubt) runs while the key is locked, also if it is finished or gone, and returns Paid or Unknown.
        The result says whether its rows were committed. database is the same as for reconcile.
        """
        parts = [check_name("scope", part) for part in list_parts(scope) or [""]]
        outcome, _ = await self._settle(database, Doubt(join_scope(parts), check_name("key", key)), None, settle)
        if outcome == "other_schema":
            raise SetupError("this key was claimed under another database schema: select its tenant's schema first")
        return outcome == "paid"

    def confirm_paid_sync(self, database: Any, scope: Any, key: Any, settle: Callable[[Any, Doubt], Verdict]) -> bool:
        """Like confirm_paid, for a synchronous database and a synchronous function."""
        return drive(self.confirm_paid(database, scope, key, settle))

    async def _settle(
        self, database: Any, doubt: Doubt, ticket: str | None, settle: Callable[[Any, Doubt], Any],
    ) -> tuple[str, str]:
        """Returns the verdict that was committed, or the reason why there is none, and the SQL's remark on it."""
        name, outcome, remark, is_real = (doubt.scope, doubt.key), "unknown", "", not switch.is_on
        with suppress(RollbackError):
            async with begin(database, may_nest=not ticket) as tx:
                if is_real:
                    outcome, *columns = await self._call(tx, "lock_doubt", *name, ticket)
                    if outcome not in ("locked", "no_note"):
                        raise RollbackError
                    doubt, outcome = _read_doubt((*name, *columns)), "unknown"
                    await fetch(tx, SEAL, ())  # if settle ended the transaction, its rows would part from the verdict
                if not (verdict := _write_verdict(await resolve(settle(tx, doubt)), doubt, bool(ticket))):
                    raise RollbackError
                if is_real:
                    await fetch(tx, UNSEAL, ())
                    outcome, remark = await self._call(tx, "settle_doubt", *name, ticket, *verdict)
                    if outcome not in ("settled", "no_note"):
                        raise RollbackError
                outcome = verdict[0]
        return outcome, remark

    async def _call(self, tx: Any, name: str, *args: object) -> Row:
        statements = self._database.statements
        try:
            return await fetch(tx, statements[name], (*args, await read_translation(tx)))
        except Exception as error:
            if get_sqlstate(error) == "42501":
                grant = statements["grant_reconciling"]
                raise SetupError(f"this database role may not reconcile; as the guard's owner, run: {grant}") from None
            if is_sql_missing(error):
                raise SetupError("the guard's SQL is missing or too old: run `python -m payonce install`") from None
            raise
