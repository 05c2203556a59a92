"""Prints, installs or checks the guard's SQL, or purges expired keys."""

import argparse
import asyncio
import os
import sys
from functools import reduce
from typing import NoReturn

from ._core.contract import sql
from ._postgres.database import Database
from ._postgres.urls import hide_passwords


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        super().error(reduce(hide_passwords, sys.argv[1:], message))  # it may quote a misplaced URL


def _describe_error(error: Exception) -> str:
    """Describes an error without the server's context, in which psycopg quotes the whole script."""
    fields = getattr(error, "diag", None)
    if not (fields and fields.message_primary):
        return str(error)
    return "\n".join(filter(None, (fields.message_primary, fields.message_detail, fields.message_hint)))


async def _run(database: Database, command: str, role: str | None) -> int:
    """Runs a command, and returns its exit status."""
    if command == "install":
        await database.install(role)
        return 0
    await database.check()
    if command == "purge":
        print("expired keys deleted:", await database.purge())
        return 0
    findings = await database.list_findings()
    for severity, text in findings:
        print(f"{severity}: {text}", file=sys.stderr)
    return int(any(severity == "error" for severity, _ in findings))


def main() -> None:
    parser = _Parser(prog="python -m payonce", description=__doc__)
    parser.add_argument("command", choices=["sql", "install", "check", "purge"])
    parser.add_argument("--database-url", default=os.environ.get("DATABASE_URL"), help="default: $DATABASE_URL")
    parser.add_argument("--schema", default="guard", help="default: guard")
    parser.add_argument("--role", help="for sql and install: the role that may use the guard; default: payonce_app")
    args = parser.parse_args()
    if args.role is not None and args.command not in ("sql", "install"):
        parser.error(f"{args.command} takes no --role: connect as that role")
    try:
        if args.command == "sql":
            sys.stdout.write(sql(args.schema, role=args.role))
        elif args.database_url:
            database = Database(args.database_url, args.schema, claim_timeout=60)
            sys.exit(asyncio.run(_run(database, args.command, args.role)))
        else:
            parser.error(f"{args.command} needs --database-url or DATABASE_URL")
    except Exception as error:
        sys.exit(f"payonce: {_describe_error(error)}")


if __name__ == "__main__":
    main()
