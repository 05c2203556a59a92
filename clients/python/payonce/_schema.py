"""Finds the database schema that a handler will work in. A response is never replayed under another."""

import json
import re
from typing import Any

from ._contract import CONTRACT
from ._database import Database
from ._transaction import fetch_sync

_PATH_ENTRY = re.compile(r'"((?:[^"]|"")*)"|([^\s,]+)')


def read_schema(tx: Any) -> str:
    """The query takes a snapshot, so tx must not be the handler's transaction."""
    return str(fetch_sync(tx, CONTRACT["statements"]["current_schema"], ())[0])


def read_search_path(tx: Any) -> list[str]:
    """Is safe in the handler's transaction, because SHOW takes no snapshot.

    A snapshot would hide the durable claim that follows, and would fix the isolation level.
    """

    def show(setting: str) -> str:
        return str(fetch_sync(tx, "SHOW " + setting, ())[0])

    names = [quoted.replace('""', '"') or bare.lower() for quoted, bare in _PATH_ENTRY.findall(show("search_path"))]
    if "$user" in names:
        role = show("role")
        names[names.index("$user")] = show("session_authorization") if role == "none" else role
    return names


async def choose_schema(database: Database, found: str | list[str]) -> str:
    """Takes the result of either function above. The current schema is the first one of the search path that exists."""
    if isinstance(found, str):
        return found
    return str((await database.run(database.call("first_schema", (found,), database.claim_timeout)))[0])


def describe_translation(*sources: Any) -> str:
    """Names SQLAlchemy's schema_translate_map, which chooses a schema without the search path. Later sources override earlier ones."""
    translation: Any = None
    for source in sources:
        options = source.get_execution_options() if hasattr(source, "get_execution_options") else getattr(source, "execution_options", {})
        translation = options.get("schema_translate_map", translation)
    # SQLAlchemy adds the entry _none to the application's map when it first uses it.
    pairs = sorted((name or "", target or "") for name, target in (translation or {}).items() if name != "_none")
    return json.dumps(pairs) if pairs else ""
