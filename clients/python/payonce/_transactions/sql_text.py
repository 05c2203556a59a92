"""Tells from SQL text whether it writes or commits."""

import re
from collections.abc import Iterator
from typing import Literal

_EFFECT = re.compile(
    r"(?:\s|--[^\n]*\n|/\*(?:[^*]|\*(?!/))*\*/)*"
    r"(?:(COMMIT)|(?:WITH\b.*?[()]\s*)?(?:INSERT|UPDATE|DELETE|MERGE|CALL))\b",
    re.IGNORECASE | re.DOTALL,
)
_QUOTE_OR_COMMENT = re.compile(
    r"""'[^']*'?|"[^"]*"?|`[^`]*`?|--[^\n]*|/\*.*?(?:\*/|\Z)|(\$\w*\$).*?(?:\1|\Z)""", re.DOTALL,
)
# Databases and their settings differ on where an escaped quote or a nested comment ends.
_AMBIGUOUS = re.compile(r"""\\['"]|/\*(?:(?!\*/).)*?/\*""", re.DOTALL)


def list_effects(sql: str) -> Iterator[Literal["write", "commit"]]:
    """Yields the effect of each statement that has one. Of ambiguous text, only the first statement counts."""
    for statement in [sql] if _AMBIGUOUS.search(sql) else _QUOTE_OR_COMMENT.sub(" ", sql).split(";"):
        if match := _EFFECT.match(statement):
            yield "commit" if match[1] else "write"
