"""Builds Alembic revisions that install or upgrade the guard's SQL. On a database other than PostgreSQL, the revisions do nothing."""

from collections.abc import Callable

from alembic import op

from ._core.contract import build_uninstall, sql

__all__ = ["install_guard", "upgrade_guard"]

Step = Callable[[], None]


def install_guard(schema: str = "guard", *, role: str | None = None) -> tuple[Step, Step]:
    """Returns upgrade and downgrade for the first revision. The downgrade drops the schema, with every key."""
    return _build_steps(sql(schema, role=role), build_uninstall(schema))


def upgrade_guard(schema: str = "guard", *, role: str | None = None) -> tuple[Step, Step]:
    """Returns upgrade and downgrade for a later revision.

    The downgrade does nothing, because older versions of this package also work with the newer SQL.
    """
    return _build_steps(sql(schema, role=role), None)


def _build_steps(forward: str, backward: str | None) -> tuple[Step, Step]:
    """Builds the functions upgrade and downgrade. Their names matter, because Alembic logs them."""

    def upgrade() -> None:
        _execute(forward)

    def downgrade() -> None:
        if backward:
            _execute(backward)

    return upgrade, downgrade


def _execute(statement: str) -> None:
    context = op.get_context()
    if context.dialect.name != "postgresql":
        return
    if context.as_sql:  # op.execute would print each percent sign twice
        context.impl.static_output(statement.rstrip().removesuffix(";") + ";")
    else:
        op.execute(statement)
