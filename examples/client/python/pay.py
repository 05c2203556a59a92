"""Pays an order once, however often it is run.

    PAYONCE_API_KEY=... python3 pay.py ORDER AMOUNT CURRENCY [PROVIDER]

AMOUNT is in minor units: 1000 CNY is 10.00 yuan. PAYONCE_URL says where payonce
is, PAYONCE_BUDGET for how many seconds to try (300). Run it again with the same
arguments to resume. Exit codes: 0 paid, 1 refused permanently, 2 result not
known yet (after any other error), 64 wrong usage.
"""

import http.client
import json
import os
import random
import re
import sys
import time
import traceback
import urllib.error
import urllib.request
import uuid
from email.utils import parsedate_to_datetime

URL = os.environ.get("PAYONCE_URL", "http://127.0.0.1:8080")
DEADLINE = time.monotonic() + float(os.environ.get("PAYONCE_BUDGET", "300"))
TIMEOUT = 40  # seconds for one try: longer than the server's --provider-deadline
PAID, REFUSED, UNKNOWN, USAGE = 0, 1, 2, 64


class NoRedirect(urllib.request.HTTPRedirectHandler):
    """Does not follow redirects, so that the API key is never sent to another address."""

    def redirect_request(self, *_):
        return None


OPENER = urllib.request.build_opener(NoRedirect)


def key_of(order):
    """Returns the order's idempotency key, and whether it is new.

    The key is saved to disk before anything is sent. If two processes create a key at once, one wins and both use that
    key.
    """
    path = f"{order}.key"
    new = not os.path.exists(path)
    if new:
        key = str(uuid.uuid4())
        draft = f"{path}.{key}"
        with open(draft, "x", encoding="ascii") as file:
            file.write(key)
            file.flush()
            os.fsync(file.fileno())
        try:
            os.link(draft, path)
        except FileExistsError:
            new = False
        os.remove(draft)
    with open(path, encoding="ascii") as file:
        return file.read().strip(), new


def send(method, path, headers, body):
    """Sends one request and returns its status, headers and body.

    Raises OSError or HTTPException if there is no response.
    """
    request = urllib.request.Request(URL + path, data=body, headers=headers, method=method)
    timeout = max(1, min(TIMEOUT, DEADLINE - time.monotonic()))
    try:
        with OPENER.open(request, timeout=timeout) as answer:
            return answer.status, answer.headers, answer.read()
    except urllib.error.HTTPError as answer:
        with answer:
            return answer.code, answer.headers, answer.read()


def retry_of(body):
    """Returns the "retry" field of an error response, or None if the response is not from payonce."""
    try:
        return json.loads(body)["retry"]
    except (ValueError, TypeError, KeyError):
        return None


def asked(retry_after):
    """Converts a Retry-After header (RFC 9110, 10.2.3), which has seconds or a date, to seconds.

    Any other value gives 0.
    """
    if re.fullmatch(r"[0-9]+", retry_after or ""):
        return float(retry_after)
    try:
        return max(0, parsedate_to_datetime(retry_after).timestamp() - time.time())
    except (TypeError, ValueError, OverflowError):
        return 0


def pause(attempt, retry_after):
    """Waits as long as the server asked, plus random jitter. Returns False if that would exceed the time budget."""
    wait = asked(retry_after) + random.uniform(0, min(10, 0.1 * 2 ** min(attempt, 10)))
    if time.monotonic() + wait >= DEADLINE:
        return False
    time.sleep(wait)
    return True


def until_answered(method, path, headers, body=None):
    """Retries the same request until the response is final.

    Returns its status and body, and the number of earlier tries. Status 0 means that the time budget is used up.
    """
    attempt = 0
    while True:
        retry_after = None
        try:
            status, got, text = send(method, path, headers, body)
        except (OSError, http.client.HTTPException) as problem:
            print(f"no answer: {problem}", file=sys.stderr)
        else:
            if status not in (408, 429) and status < 500 and retry_of(text) != "same_key":
                return status, text, attempt
            print(f"{status}: {text.decode(errors='replace')}", file=sys.stderr)
            retry_after = got["Retry-After"]
        if not pause(attempt, retry_after):
            return 0, b"", attempt
        attempt += 1


def outcome(charge_id, headers):
    """Polls the charge until it has succeeded or failed."""
    attempt = 0
    while True:
        status, text, _ = until_answered("GET", f"/v1/charges/{charge_id}", headers)
        charge = json.loads(text) if status == 200 else {}
        if charge.get("status") == "succeeded":
            print(text.decode())
            return PAID
        if charge.get("status") == "failed":
            print(text.decode(), file=sys.stderr)
            return REFUSED
        if status != 200 or not pause(attempt, None):
            return UNKNOWN
        attempt += 1


def pay(order, amount, currency, provider="alipay"):
    key, new = key_of(order)
    headers = {"Authorization": "Bearer " + os.environ["PAYONCE_API_KEY"]}
    # A retry with this key must send the same bytes, so include nothing that changes, such as a timestamp.
    body = json.dumps({"order_id": order, "provider": provider, "amount": int(amount),
                       "currency": currency, "subject": f"Order {order}"}).encode()
    status, text, earlier = until_answered(
        "POST", "/v1/charges", {**headers, "Idempotency-Key": key, "Content-Type": "application/json"}, body)
    if status == 201:
        # The response has whatever the buyer needs in order to pay, such as a link or a QR code.
        print("charge:", text.decode(), file=sys.stderr)
        return outcome(json.loads(text)["charge_id"], headers)
    print(f"{status}: {text.decode(errors='replace')}" if status else "the time is up", file=sys.stderr)
    if retry_of(text) in ("new_key", "never"):
        return REFUSED
    # The request was refused before its key was checked, so an earlier try may have paid. The refusal is final only if
    # there was no earlier try.
    return REFUSED if status and new and not earlier else UNKNOWN


def main(words):
    form = re.fullmatch(r"[A-Za-z0-9_-]{1,64} [1-9][0-9]{0,14} [A-Z]{3}", " ".join(words[:3]))
    if not form or len(words) > 4 or "PAYONCE_API_KEY" not in os.environ:
        print(__doc__, file=sys.stderr)
        return USAGE
    try:
        return pay(*words)
    except Exception:  # after an unexpected error, the money may still have moved
        traceback.print_exc()
        return UNKNOWN


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
