"""The install script, and the statements and error texts that all payonce packages share."""

import json
import re
from functools import cache
from importlib.resources import files
from typing import Any

CONTRACT: dict[str, Any] = json.loads(files("payonce").joinpath("contract.json").read_bytes())


def sql(schema: str = "guard") -> str:
    """Returns one statement that installs or upgrades the guard. It is safe to run again."""
    return _rename_schema(files("payonce").joinpath("guard.sql").read_text("utf-8"), schema)


@cache
def get_statements(schema: str) -> dict[str, str]:
    return {name: _rename_schema(text, schema) for name, text in CONTRACT["statements"].items()}


def _rename_schema(text: str, schema: str) -> str:
    if not re.fullmatch(r"(?!pg_)[a-z_][a-z0-9_]{0,62}", schema):
        raise ValueError(f"invalid schema {schema!r}: use lowercase letters, digits and underscores")
    return re.sub(CONTRACT["schema_pattern"], lambda found: found[0].replace("guard", schema), text)
