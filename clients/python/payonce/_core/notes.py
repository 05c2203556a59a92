"""What lets an application find a key's payment later: its note, and its references at the provider."""

import hashlib
import json
from collections.abc import Mapping
from datetime import UTC, datetime

from .errors import log
from .fingerprint import write_as_text
from .http import RefusedError

_MAX_NOTE = 2048
_ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
write_json = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=write_as_text).encode


def write_note(note: object, name: str = "note") -> str:
    """Returns a note as JSON that PostgreSQL accepts. Its errors never quote the note."""
    if not isinstance(note, Mapping):
        raise TypeError(f"{name} must be a dict, not {type(note).__name__}")
    try:
        text = write_json(dict(note.items()))
        size = len(text.encode())
    except (TypeError, ValueError, RecursionError) as error:
        raise (TypeError if isinstance(error, TypeError) else ValueError)(f"{name} must be JSON: {error}") from None
    if size > _MAX_NOTE:
        raise ValueError(f"{name} has {size} bytes of JSON, and may have at most {_MAX_NOTE}")
    if "\\u0000" in text.replace("\\\\", ""):
        raise ValueError(f"{name} must not contain U+0000")
    return text


def write_route_note(note: object) -> str:
    try:
        return write_note(note)
    except (TypeError, ValueError) as error:
        log.error("the handler did not run: its %s", error)
        raise RefusedError("failed") from None


def derive_reference(downstream_key: str, step: str) -> str:
    """Computes the same value as the SQL function guard.reference."""
    if not (isinstance(step, str) and step):
        raise ValueError('step must name one call to the provider, such as "charge"')
    if not downstream_key:
        raise ValueError("this key is not stored, so it has no reference")
    return "".join(_ALPHABET[byte % 32] for byte in hashlib.sha256(f"{downstream_key}:{step}".encode()).digest()[:20])


def read_time(seconds: float) -> datetime:
    return datetime.fromtimestamp(float(seconds), UTC)  # the application's adapters may load a Decimal
