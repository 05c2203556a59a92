"""The hand-written guard that docs/own-table-payment-codes.md replaces. It gives each key a random number."""

import json
import uuid

from fastapi import Body, Depends, FastAPI, Header
from fastapi.responses import JSONResponse
from shop import charge, get_buyer, get_db, record
from sqlalchemy import text
from sqlalchemy.orm import Session

app = FastAPI()
THIS_KEY = " WHERE buyer = :buyer AND key = :key"


@app.post("/pay")
def pay(auth_code: str = Body(embed=True), idempotency_key: str = Header(),
        buyer: str = Depends(get_buyer), db: Session = Depends(get_db)) -> JSONResponse:
    key = {"buyer": buyer, "key": idempotency_key}
    out_trade_no = db.scalar(text("""INSERT INTO idempotency_keys AS k VALUES (:buyer, :key, :new, now())
        ON CONFLICT (buyer, key) DO UPDATE SET locked_at = now()
        WHERE k.status IS NULL AND (k.locked_at IS NULL OR k.locked_at < now() - interval '1 minute')
        RETURNING out_trade_no"""), {**key, "new": uuid.uuid4().hex})
    db.commit()
    if out_trade_no is None:  # the key is finished, or locked
        body, status = db.execute(text("SELECT body, status FROM idempotency_keys" + THIS_KEY), key).one()
        return JSONResponse(body, status or 409)
    body, status = record(db, buyer, charge(out_trade_no, auth_code))
    change = "locked_at = NULL" if status >= 500 else "status = :status, body = :body"  # a 5xx frees the key
    db.execute(text(f"UPDATE idempotency_keys SET {change}" + THIS_KEY),
               {**key, "status": status, "body": json.dumps(body)})
    db.commit()
    return JSONResponse(body, status)
