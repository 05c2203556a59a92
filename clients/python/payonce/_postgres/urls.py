"""Reads and writes database URLs."""

import re
from collections.abc import Iterator, Sequence
from typing import Any
from urllib.parse import quote, unquote, urlencode

from .._core.errors import get_sqlstate, is_transient

_SSL_MODES = {"true": "require", "1": "require", "on": "require", "false": "disable", "0": "disable", "off": "disable"}
_PARTS = re.compile(r"(\w+://(?:[^@/]*@)?)([^/?]*)([^?]*)\??(.*)", re.DOTALL)
_IN_ADDRESS = re.compile(r"(?:[\w+]+:/+)?[^:]*:(.*)@", re.DOTALL)
_IN_OPTIONS = re.compile(r"password\s*=\s*(.*?)(?=[&\s]\w+=|$)", re.DOTALL)


def write_url(url: Any) -> str:
    """Converts SQLAlchemy's URL object. Its own text has spaces, pluses and repeated hosts, which libpq misreads."""
    options = {name: value if isinstance(value, str) else value[-1] for name, value in url.query.items()}
    if not isinstance(hosts := url.query.get("host", ""), str):
        pairs = [host.split(":") if host.count(":") == 1 else (host, "") for host in hosts]
        options["host"] = ",".join(name for name, _ in pairs)
        if any(port for _, port in pairs):
            options["port"] = ",".join(port or "5432" for _, port in pairs)
    address = url.set(query={}).render_as_string(hide_password=False).replace(" ", "%20")
    return "?".join(filter(None, (address, urlencode(options, quote_via=quote))))


def translate_url(url: str, dropped: Sequence[str]) -> str:
    if not re.match(r"[\w+]+://", url):  # libpq's keyword form
        return url
    address, _, query = re.sub(r"^(\w+)\+\w+://", r"\1://", url).partition("?")
    kept = []
    for parameter in filter(None, query.split("&")):
        name, _, value = parameter.partition("=")
        if name == "ssl":
            kept.append("sslmode=" + _SSL_MODES.get(value.lower(), value))
        elif unquote(name) not in dropped:
            kept.append(parameter)
    return "?".join(filter(None, (address, "&".join(kept))))


def read_options(url: str) -> dict[str, str]:
    """Returns a URL's query parameters, still percent-encoded."""
    return dict(parameter.partition("=")[::2] for parameter in url.partition("?")[2].split("&") if parameter)


def split_hosts(url: str) -> Iterator[str]:
    """Yields one URL for each host, if the URL lists several that are tried in order."""
    parts, options = _PARTS.fullmatch(url), read_options(url)
    if not parts or "hostaddr" in options or "load_balance_hosts" in options:
        return
    start, addresses, path, query = parts.groups()
    hosts, ports = (unquote(options.get(name, "")).split(",") for name in ("host", "port"))
    if "," in addresses and "host" not in options and len(ports) == 1:
        yield from (start + address + path + (query and "?" + query) for address in addresses.split(","))
    elif len(hosts) > 1 and len(ports) in (1, len(hosts)) and not addresses:
        for host, port in zip(hosts, ports * len(hosts), strict=False):
            own = {**options, "host": quote(host, safe=""), "port": quote(port, safe="")}
            yield start + path + "?" + "&".join(f"{name}={value}" for name, value in own.items() if value)


def _list_passwords(url: str) -> list[str]:
    """Returns whatever may be meant as a password, even if the URL is malformed."""
    found = _IN_ADDRESS.match(url)
    return [password for password in (found[1] if found else "", *_IN_OPTIONS.findall(url)) if password]


def hide_passwords(text: str, url: str) -> str:
    """Removes a URL's passwords from a text, and also each of their words, because a driver may quote only a part."""
    for password in _list_passwords(url):
        forms = (password, unquote(password), re.sub(r"[\t\r\n]", "", password))  # as the drivers' parsers see it
        for word in (password, *re.findall(r"[^\W_]+", " ".join(forms))):
            text = re.sub(rf"(?<![^\W_]){re.escape(word)}(?![^\W_])", "***", text, flags=re.IGNORECASE)
    return text


def clean_error(error: BaseException, url: str) -> None:
    """Removes passwords from an error in connecting. A driver quotes a malformed URL, or what it takes for a host."""
    was_parsed = is_transient(error) or get_sqlstate(error)
    if was_parsed and not re.search(r"[@/?#]", "".join(_list_passwords(url))):
        return
    error.args = tuple(hide_passwords(part, url) if isinstance(part, str) else part for part in error.args)
    error.__cause__ = error.__context__ = None
