"""Charges the saved cards whose renewals are due. It may be killed, restarted or run twice at once.

    PAYONCE_URL=... PAYONCE_API_KEY=... python3 renew.py shop.db

Exit code 1 means that the outcome of some renewals is not known yet. The next run resumes them.
"""

import http.client
import json
import os
import random
import sqlite3
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

URL, API_KEY, DATABASE = os.environ["PAYONCE_URL"], os.environ["PAYONCE_API_KEY"], sys.argv[1]
MAX_ATTEMPTS, RETRY_DELAY = 4, 2 * 86400  # A declined card is tried again after two days.


def send(path, key="", body=None):
    """Repeats a request with the same key until its response is final. Returns {} if it never is."""
    headers = {"Authorization": f"Bearer {API_KEY}", "Content-Type": "application/json", "Idempotency-Key": key}
    request = urllib.request.Request(URL + path, body and json.dumps(body).encode(), headers)
    for retry in range(6):
        pause = random.uniform(0, 0.25 * 2**retry)
        try:
            try:
                response = urllib.request.urlopen(request, timeout=40)
            except urllib.error.HTTPError as problem:
                response = problem
            with response:
                pause += float(response.headers.get("Retry-After", 0))
                result = json.load(response)
            if response.status not in (408, 429) and response.status < 500 and result.get("retry") != "same_key":
                return result
        except (OSError, ValueError, http.client.HTTPException):
            pass  # The card may have been charged, so only the same key is safe.
        time.sleep(pause)
    return {}


def read_order(row):
    return send("/v1/orders/" + urllib.parse.quote(row["order_id"], safe=""))


def open_order(row):
    """Creates the billing period's order. If an earlier run has created it, returns that order, whose price may differ."""
    order = {name: row[name] for name in ("order_id", "amount", "currency", "expires_at")}
    created = send("/v1/orders", f"{row['order_id']}/order", order)
    is_late = created.get("field") == "expires_at" and row["expires_at"] <= time.time()
    if not is_late and created.get("code") not in ("order_taken", "key_reused"):
        return created
    found = read_order(row)
    return {"code": "order_closed"} if is_late and found.get("code") == "not_found" else found


def store_request(row, order):
    """Stores and returns the request of the current attempt.

    If an earlier run has stored a request, returns that one, even if the card has changed since. The attempt's
    idempotency key accepts no other request.
    """
    request = {name: order[name] for name in ("order_id", "amount", "currency")}
    request |= {"provider": "stripe", "customer": row["customer"], "payment_method": row["payment_method"], "off_session": True}
    attempt = (row["order_id"], row["attempt"])
    with closing(sqlite3.connect(DATABASE, timeout=60)) as db, db:
        db.execute("INSERT OR IGNORE INTO attempts VALUES (?, ?, ?)", (*attempt, json.dumps(request)))
        return json.loads(db.execute("SELECT request FROM attempts WHERE order_id = ? AND attempt = ?", attempt).fetchone()[0])


def charge(row):
    """Returns the charge of the renewal's current attempt, or the problem that prevents it."""
    if row["charge_id"]:
        return send(f"/v1/charges/{row['charge_id']}")
    order = open_order(row)
    if "amount" not in order:
        return order
    result = send("/v1/charges", f"{row['order_id']}/{row['attempt']}", store_request(row, order))
    if result.get("code") in ("key_reused", "order_mismatch") and "paid_charge_id" in read_order(row):
        return {"code": "order_paid"}
    return result


def renew(row):
    """Makes one attempt to charge a renewal, and stores the outcome. Returns False if the outcome is not known yet."""
    result = charge(row)
    status, code = result.get("status"), result.get("code")
    declined = status in (402, "failed") or result.get("field") in ("customer", "payment_method")
    if status == "succeeded" or code == "order_paid":
        outcome = "paid"
    elif declined:
        may_retry = result.get("retry") == "new_key" or (status == "failed" and result.get("advice_code") == "try_again_later")
        outcome = "due" if may_retry and row["attempt"] < MAX_ATTEMPTS else "needs_buyer"
    elif code == "order_closed":
        outcome = "expired"
    elif status == "pending":  # The bank decides later, so the next run reads this charge.
        outcome = "due"
    else:
        print(row["order_id"], result or "has no result yet", file=sys.stderr)
        return False
    charge_id = result["charge_id"] if status == "pending" else None
    attempt, due_at = (row["attempt"] + 1, int(time.time()) + RETRY_DELAY) if declined else (row["attempt"], row["due_at"])
    with closing(sqlite3.connect(DATABASE, timeout=60)) as db, db:  # One transaction. If two jobs race, only one records a decline.
        stored = db.execute("UPDATE renewals SET status = ?, charge_id = ?, attempt = ?, due_at = ? "
                            "WHERE order_id = ? AND attempt = ? AND status = 'due'",
                            (outcome, charge_id, attempt, due_at, row["order_id"], row["attempt"]))
        if declined and stored.rowcount:
            reason = result.get("provider_code") or result.get("failure_code") or code
            db.execute("INSERT INTO declines VALUES (?, ?, ?)", (row["order_id"], row["attempt"], reason))
    return True


with closing(sqlite3.connect(DATABASE, timeout=60)) as shop:
    shop.row_factory = sqlite3.Row
    due = shop.execute("SELECT * FROM renewals WHERE status = 'due' AND due_at <= ?", (time.time(),)).fetchall()
with ThreadPoolExecutor(8) as pool:
    sys.exit(0 if all(list(pool.map(renew, due))) else 1)
