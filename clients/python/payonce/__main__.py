"""Prints, installs or checks the guard's SQL."""

import argparse
import asyncio
import os
import sys

from ._core.contract import sql
from ._postgres.database import Database


def _describe_error(error: Exception) -> str:
    """Describes an error without the server's context, in which psycopg quotes the whole script."""
    fields = getattr(error, "diag", None)
    if not (fields and fields.message_primary):
        return str(error)
    return "\n".join(filter(None, (fields.message_primary, fields.message_detail, fields.message_hint)))


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m payonce", description=__doc__)
    parser.add_argument("command", choices=["sql", "install", "check"])
    parser.add_argument("--database-url", default=os.environ.get("DATABASE_URL"), help="default: $DATABASE_URL")
    parser.add_argument("--schema", default="guard", help="default: guard")
    args = parser.parse_args()
    try:
        if args.command == "sql":
            sys.stdout.write(sql(args.schema))
        elif args.database_url:
            database = Database(args.database_url, args.schema, claim_timeout=60)
            asyncio.run(database.install() if args.command == "install" else database.check())
        else:
            parser.error(f"{args.command} needs --database-url or DATABASE_URL")
    except Exception as error:
        sys.exit(f"payonce: {_describe_error(error)}")


if __name__ == "__main__":
    main()
