"""Claims a key on another connection when the handler's transaction is already open.

The claim runs under the same database role as the handler's transaction, and records that transaction's current schema. Tenants may have
a schema each, so a response that was stored under one schema is not replayed under a different one.
"""

import json
import re
from typing import Any

from .._claims.key import Fetch, Key
from .._claims.lock import lock_apart
from .._claims.row import claim_apart
from .._core.errors import SetupError
from .._core.private import list_translations
from .._postgres.statements import Row

_PATH_ENTRY = re.compile(r'"((?:[^"]|"")*)"|([^\s,]+)')


async def read_surroundings(key: Key, fetch: Fetch, suffix: str, may_query: bool) -> bool:
    """Stores a transaction's schema and role in `key`, and reports whether the transaction runs above READ COMMITTED.

    If may_query is false, it runs only SHOW in that transaction. A SELECT would take the transaction's snapshot, and the handler could then
    no longer change the isolation level.
    """

    async def show(setting: str) -> str:
        return str((await fetch(("SHOW " + setting, ())))[0])

    with key.deadline.forbid_repeat():  # an error aborts the transaction, so a retry cannot work
        if may_query:
            schema, role, level = await fetch((key.database.statements["surroundings"], ()))
        else:
            role, level = await show("role"), await show("transaction_isolation")
            names = [quoted.replace('""', '"') or bare.lower() for quoted, bare in _PATH_ENTRY.findall(await show("search_path"))]
            if "$user" in names:
                names[names.index("$user")] = await show("session_authorization") if role == "none" else role
    if not may_query:
        schema = (await key.database.commit((key.database.statements["first_schema"], (names,)), key.deadline))[0]
        key.deadline.sent -= 1  # this statement was not a claim, so it needs no cancelling
    key.set_surroundings(schema + suffix, role)
    return level in ("repeatable read", "serializable")


async def claim_beside(key: Key, fetch: Fetch, suffix: str, has_snapshot: bool | None) -> Row:
    """Claims the key on one of the guard's connections, while the handler's transaction is open.

    A claim is normally a committed row. Above READ COMMITTED, the handler's transaction cannot see that row if it took its snapshot
    earlier, so the guard holds the key with a lock instead. It still commits a row if the route sets recovers or durable_claim, or if
    database.can_lend() is false.

    has_snapshot=None means unknown, and is treated as True when choosing between the row and the lock.
    """
    is_isolated = await read_surroundings(key, fetch, suffix, bool(has_snapshot))
    # Without a note, the handler still runs, because it may begin by rolling back, which works.
    if is_isolated and has_snapshot and key.note:
        raise SetupError(
            "its transaction has already run a query above READ COMMITTED, so it could not commit with a note;"
            " end that transaction after authentication, or turn off the view's ATOMIC_REQUESTS"
        )
    if is_isolated and has_snapshot is not False and key.may_lock and key.database.can_lend():
        return await lock_apart(key)
    return await claim_apart(key)


def describe_translation(*sources: Any) -> str:
    """Returns SQLAlchemy's schema_translate_map as text, because it selects a schema independently of the search path.

    Later sources override earlier ones.
    """
    translation: Any = None
    for source in sources:
        options = source.get_execution_options() if hasattr(source, "get_execution_options") else getattr(source, "execution_options", {})
        translation = options.get("schema_translate_map", translation)
    pairs = sorted((name or "", target or "") for name, target in list_translations(translation or {}))
    return json.dumps(pairs) if pairs else ""
