"""Prints or installs the guard's SQL."""

import argparse
import asyncio
import os
import sys

from ._contract import sql
from ._drivers import install


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m payonce", description=__doc__)
    parser.add_argument("command", choices=["sql", "install"])
    parser.add_argument("--database-url", default=os.environ.get("DATABASE_URL"), help="default: $DATABASE_URL")
    parser.add_argument("--schema", default="guard", help="default: guard")
    args = parser.parse_args()
    try:
        if args.command == "sql":
            sys.stdout.write(sql(args.schema))
        elif args.database_url:
            asyncio.run(install(args.database_url, args.schema))
        else:
            parser.error("install needs --database-url or DATABASE_URL")
    except Exception as error:
        sys.exit(f"payonce: {error}")


if __name__ == "__main__":
    main()
