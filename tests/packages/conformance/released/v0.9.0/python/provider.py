"""The printed checkout's provider client, for the tests' ledger. A card names an account of the ledger."""

import os
from datetime import datetime
from typing import Any

import httpx

ledger = httpx.Client(base_url="http://" + os.environ["PROVIDER"], timeout=None, trust_env=False)


def require_customer(customer: str) -> None:
    if customer != "cus_shop":
        raise ValueError(f"the checkout passed the customer {customer!r}")


def charge(reference: str, amount: int, card: str, customer: str) -> Any:
    require_customer(customer)
    return ledger.post("/charges", params={"order": card, "key": reference, "amount": amount}).raise_for_status().json()


def find_charges(reference: str, since: datetime, customer: str) -> Any:
    require_customer(customer)
    found = ledger.get("/charges", params={"key": reference})
    return [] if found.status_code == 404 else found.raise_for_status().json()["charges"]


def refund(reference: str, charge: str) -> Any:
    return ledger.post("/refunds", params={"key": reference, "charge": charge}).raise_for_status().json()["status"]


def find_refund(reference: str, charge: str) -> Any:
    return ledger.get("/refunds", params={"key": reference, "charge": charge}).raise_for_status().json()["status"]
