"""Migration operations for the guard's SQL. They do nothing unless the database is PostgreSQL."""

from typing import Any

from django.db import router
from django.db.migrations.operations.base import Operation

from .._core.contract import build_uninstall, sql

__all__ = ["InstallGuard", "UpgradeGuard"]


class UpgradeGuard(Operation):
    """Installs this package's SQL. Reversing the migration does nothing, because older package versions also work with the newer SQL."""

    def __init__(self, schema: str = "guard", *, role: str | None = None) -> None:
        self.schema, self.role = schema, role

    def describe(self) -> str:
        return f"Install the idempotency guard in the schema {self.schema}"

    def state_forwards(self, app_label: str, state: Any) -> None:
        """The guard has no models."""

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        _execute(app_label, schema_editor, sql(self.schema, role=self.role))

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        """Nothing is undone."""


class InstallGuard(UpgradeGuard):
    """Installs the SQL for the first time. Reversing the migration drops the schema, with every key."""

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        _execute(app_label, schema_editor, build_uninstall(self.schema))


def _execute(app_label: str, schema_editor: Any, statement: str) -> None:
    connection = schema_editor.connection
    if connection.vendor == "postgresql" and router.allow_migrate(connection.alias, app_label):
        schema_editor.execute(statement.rstrip(), params=None)
