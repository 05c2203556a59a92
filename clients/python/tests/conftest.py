"""Stops with one message if a selected test needs PostgreSQL and there is none. support.py prepares the database."""

import os
from pathlib import Path

import pytest

_UNIT = Path(__file__).with_name("unit")
_ADVICE = """set PAYONCE_TEST_DATABASE_URL to a superuser's URL on a disposable PostgreSQL server. For example:

    docker run --rm -d -p 127.0.0.1:5433:5432 -e POSTGRES_PASSWORD=test postgres:18
    export PAYONCE_TEST_DATABASE_URL=postgres://postgres:test@127.0.0.1:5433/postgres

`pytest tests/unit` needs no database."""


def pytest_collectstart(collector: pytest.Collector) -> None:
    needs_database = isinstance(collector, pytest.Module) and _UNIT not in collector.path.parents
    if needs_database and not os.environ.get("PAYONCE_TEST_DATABASE_URL"):
        raise pytest.UsageError(_ADVICE)
