"""Charges an order once, with psycopg 3. See ../README.md."""

import json
import os
from typing import Any
from urllib.parse import urlencode
from urllib.request import urlopen
from uuid import uuid4

import psycopg
from psycopg.rows import dict_row


def checkout(db: psycopg.Connection[Any], user: str, key: str, order_id: str) -> dict[str, Any]:
    """Returns the status, headers and body to send. db must be in autocommit mode."""
    request = json.dumps({"order_id": order_id})
    start = "CALL guard.start(%s, %s, 'POST /charges', %s, %s, p_note => %s)"
    [claim] = db.execute(start, (user, key, request, uuid4(), request))
    if claim["ticket"] is None:
        return claim
    charge = call_provider(order_id, claim["downstream_key"])
    with db.transaction():
        [response] = db.execute("SELECT * FROM guard.finish(%s, 201, %s)", (claim["ticket"], charge))
        db.execute("INSERT INTO orders VALUES (%s, %s)", (order_id, charge))
    return response


def call_provider(order_id: str, key: str) -> str:
    url = f"{os.environ['PROVIDER']}/charges?{urlencode({'order': order_id, 'key': key})}"
    with urlopen(url, data=b"", timeout=float(os.getenv("TIMEOUT", "30"))) as response:
        return response.read().decode().strip()


with psycopg.connect(autocommit=True, row_factory=dict_row) as connection:
    for _ in range(2):
        sent = checkout(connection, "user-17", os.environ["KEY"], os.environ["ORDER"])
        print(sent["status"], sent["body"])
