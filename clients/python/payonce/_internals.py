"""Checks for the private members of other libraries that a claim inside the application's transaction relies on."""

import inspect
import sys
from functools import cache
from importlib import import_module

from ._errors import log

# For each module, once the application has imported it: its classes or submodules, and their members.
_MEMBERS = {
    "sqlalchemy.engine": {"Connection": "_execute_context _commit_impl _rollback_impl _execution_options __dict__"},
    "sqlalchemy.orm": {"SessionTransaction": "_connections _connection_for_bind __dict__"},
    "sqlalchemy.pool": {"Pool": "_invalidate _invoke_creator"},
    "sqlalchemy.dialects.postgresql.asyncpg": {"AsyncAdapt_asyncpg_connection": "_connection _transaction _start_transaction _prepare"},
    "psycopg": {"Connection": "_get_tx_start_command _num_transactions _prepared lock wait", "generators": "execute fetch_many send"},
    "psycopg._preparing": {"PrepareManager": "_names _prepared_idx"},
    "asyncpg": {"Connection": "_top_xact"},
    "django.db.transaction": {
        "Atomic": "_from_testcase atomic_blocks closed_in_transaction commit_on_exit needs_rollback savepoint_ids",
    },
    "django.db.backends.base.base": {"BaseDatabaseWrapper": "run_on_commit"},
}


def has_internals() -> bool:
    """If this is false, routes use durable claims, which need none of those members."""
    return all(_check_module(name) for name in _MEMBERS if name in sys.modules)


@cache
def _check_module(name: str) -> bool:
    for owner, members in _MEMBERS[name].items():
        if missing := set(members.split()) - _list_members(getattr(import_module(name), owner, None)):
            log.warning("%s.%s lacks %s, so every route uses a durable claim; upgrade payonce", name, owner, ", ".join(sorted(missing)))
            return False
    return True


def _list_members(owner: object) -> set[str]:
    """An attribute of instances is visible only in the code of the methods that use it."""
    names = set(dir(owner))
    for base in getattr(owner, "__mro__", ()):
        for member in vars(base).values():
            function = member.fset if isinstance(member, property) else member
            if inspect.isfunction(function) and (code := getattr(inspect.unwrap(function), "__code__", None)):
                names.update(code.co_names)
    return names
