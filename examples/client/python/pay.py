"""Pays an order once, however often it is run.

    pip install -r requirements.txt
    PAYONCE_API_KEY=... python3 pay.py ORDER AMOUNT CURRENCY [PROVIDER]

AMOUNT is in minor units: 1000 CNY is 10.00 yuan. PAYONCE_URL says where payonce
is, PAYONCE_BUDGET for how many seconds to try (300). Run it again with the same
arguments to resume. Exit codes: 0 paid, 1 refused permanently, 2 result not
known yet (after any other error), 64 wrong usage.
"""

import json
import os
import re
import sys
import tempfile
import time
import uuid
from email.utils import parsedate_to_datetime
from pathlib import Path
from typing import Any

import httpx
from tenacity import RetryCallState, retry, retry_if_exception_type, retry_if_result, wait_random_exponential

PAID, REFUSED, UNKNOWN, USAGE = 0, 1, 2, 64
DEADLINE = time.monotonic() + float(os.environ.get("PAYONCE_BUDGET", "300"))
# httpx follows no redirect, so the API key is never sent to another address.
payonce = httpx.Client(base_url=os.environ.get("PAYONCE_URL", "http://127.0.0.1:8080"), headers={
    "Authorization": "Bearer " + os.environ.get("PAYONCE_API_KEY", "").strip(), "Content-Type": "application/json"})
jitter = wait_random_exponential(multiplier=0.1, max=10)


def store_key(order: str) -> tuple[str, bool]:
    """Returns the order's idempotency key, and whether it is new. A shop keeps the key in its order's row instead."""
    with tempfile.NamedTemporaryFile(dir=".", buffering=0) as draft:
        draft.write(str(uuid.uuid4()).encode())
        os.fsync(draft.fileno())
        try:
            os.link(draft.name, f"{order}.key")  # Of several processes, only one can create the link.
            is_new = True
        except FileExistsError:
            is_new = False
    return Path(f"{order}.key").read_text().strip(), is_new


def is_unfinished(response: httpx.Response) -> bool:
    return "Retry-After" in response.headers or response.status_code in (408, 429) or response.status_code >= 500


def read_retry_after(state: RetryCallState) -> float:
    """Returns the seconds that the last response asked to wait. Retry-After is a number of seconds or a date."""
    value = state.outcome.result().headers.get("Retry-After", "") if state.outcome and not state.outcome.failed else ""
    try:
        return int(value) if value.isdigit() else max(0, parsedate_to_datetime(value).timestamp() - time.time())
    except ValueError:
        return 0


def is_time_up(state: RetryCallState) -> bool:
    return time.monotonic() + state.upcoming_sleep >= DEADLINE


@retry(retry=retry_if_exception_type(httpx.TransportError) | retry_if_result(is_unfinished),
       wait=lambda state: read_retry_after(state) + jitter(state), stop=is_time_up)
def send(method: str, path: str, **options: Any) -> httpx.Response:
    """Returns the final response, or raises RetryError. A try's 40 seconds outlast the server's --provider-deadline."""
    response = payonce.request(method, path, timeout=max(1, min(40, DEADLINE - time.monotonic())), **options)
    print(f"{response.status_code}: {response.text}", file=sys.stderr)  # A charge has the buyer's QR code or link.
    return response


@retry(retry=retry_if_result(lambda charge: charge["status"] not in ("succeeded", "failed")),
       wait=jitter, stop=is_time_up)
def poll(charge_id: str) -> dict[str, Any]:
    return send("GET", f"/v1/charges/{charge_id}").raise_for_status().json()


def pay(order: str, amount: str, currency: str, provider: str = "alipay") -> int:
    key, is_new = store_key(order)
    # A retry with this key must send the same bytes, so include nothing that changes, such as a timestamp.
    body = json.dumps({"order_id": order, "provider": provider, "amount": int(amount),
                       "currency": currency, "subject": f"Order {order}"})
    response = send("POST", "/v1/charges", headers={"Idempotency-Key": key}, content=body)
    if response.status_code != 201:
        is_problem = response.headers.get("Content-Type") == "application/problem+json"
        is_final = is_problem and response.json()["retry"] in ("new_key", "never")
        # Any other rejection, such as 401, does not show whether an earlier try has paid.
        return REFUSED if is_final or is_new and send.statistics["attempt_number"] == 1 else UNKNOWN
    charge = poll(response.json()["charge_id"])
    if charge["status"] == "failed":
        return REFUSED
    print(json.dumps(charge, separators=(",", ":")))
    return PAID


def main(words: list[str]) -> int:
    form = re.fullmatch(r"[A-Za-z0-9_-]{1,64} [1-9][0-9]{0,14} [A-Z]{3}", " ".join(words[:3]))
    if not form or len(words) > 4 or "PAYONCE_API_KEY" not in os.environ:
        print(__doc__, file=sys.stderr)
        return USAGE
    try:
        return pay(*words)
    except Exception as error:  # Whatever went wrong, the money may have moved.
        print("the result is unknown:", repr(error.__cause__ or error), file=sys.stderr)
        return UNKNOWN


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
