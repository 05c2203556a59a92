"""What the apps share."""

import os
from collections.abc import Mapping
from contextlib import closing
from http.client import HTTPConnection

import payonce

URL = os.environ["DATABASE_URL"]
INSERT = "INSERT INTO orders (order_id) VALUES (%s)"
ROUTES = {"late": False, "late-recovers": True}
JOINED = "late-joined"


def call_provider(method: str, order_id: str) -> int:
    with closing(HTTPConnection(os.environ["PROVIDER"])) as provider:
        provider.request(method, "/" + order_id)
        return provider.getresponse().status


def read_rejection(headers: Mapping[str, str], word: str) -> int | None:
    """Returns the status in the header Rejection, if that header begins with the word."""
    given, _, status = headers.get("rejection", "").partition(" ")
    return int(status) if given == word else None


def charge(order_id: str, claim: payonce.Claim) -> None:
    if not claim.recovered or call_provider("GET", order_id) == 404:
        call_provider("POST", order_id)
