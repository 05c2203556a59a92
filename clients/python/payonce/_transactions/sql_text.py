"""Tells from SQL text whether it writes, commits, or ends its transaction in another way."""

import re
from collections.abc import Sequence
from typing import Literal

_EFFECT = re.compile(
    r"(?:\s|--[^\n]*\n|/\*(?:[^*]|\*(?!/))*\*/)*"
    r"(?:(COMMIT|END)|(ROLLBACK(?!\s+(?:\w+\s+)?TO\b)|ABORT|PREPARE\s+TRANSACTION)"
    r"|(?:WITH\b.*?[()]\s*)?(?:INSERT|UPDATE|DELETE|MERGE|CALL))\b",
    re.IGNORECASE | re.DOTALL,
)
_QUOTE_OR_COMMENT = re.compile(
    r"""'[^']*'?|"[^"]*"?|`[^`]*`?|--[^\n]*|/\*.*?(?:\*/|\Z)|(\$\w*\$).*?(?:\1|\Z)""", re.DOTALL,
)
# Databases and their settings differ on where an escaped quote or a nested comment ends.
_AMBIGUOUS = re.compile(r"""\\['"]|/\*(?:(?!\*/).)*?/\*""", re.DOTALL)


def list_effects(sql: object) -> Sequence[Literal["write", "commit", "end"]]:
    """Returns the effect of each statement that has one. Of ambiguous text, only the first statement counts."""
    if not isinstance(sql, str):  # SQLAlchemy passes bytes and a driver's query objects on
        return ()
    if ";" not in sql and sql.startswith(("SELECT ", "INSERT ", "UPDATE ", "DELETE ")):  # as the ORM sends them
        return () if sql[0] == "S" else ("write",)
    statements = [sql] if _AMBIGUOUS.search(sql) else _QUOTE_OR_COMMENT.sub(" ", sql).split(";")
    matches = filter(None, map(_EFFECT.match, statements))
    return ["commit" if match[1] else "end" if match[2] else "write" for match in matches]
