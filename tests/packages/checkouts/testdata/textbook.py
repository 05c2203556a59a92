"""The hand-written guard that docs/own-table.md replaces, after that page's first step."""

import hashlib
import json
from collections.abc import Callable
from typing import Any

from credit import credit_order
from fastapi import Body, Depends, FastAPI, Header
from fastapi.responses import JSONResponse, PlainTextResponse, Response
from sqlalchemy import text
from sqlalchemy.orm import Session
from store import PAID, create_trade, get_buyer, get_db, verify_webhook

app = FastAPI()


def run_once(db: Session, key: str, path: str, body: str, work: Callable[[], tuple[Any, int]]) -> Response:
    values = {"key": key, "path": path, "hash": hashlib.sha256(body.encode()).hexdigest()}
    row = db.execute(text("SELECT * FROM idempotency_keys WHERE key = :key AND expires_at > now()"), values).first()
    if row and row.request_hash != values["hash"]:
        return JSONResponse({}, 422)
    if row and row.completed_at:
        return JSONResponse(row.response_body, row.response_status, {"Idempotency-Replayed": "true"})
    insert = """INSERT INTO idempotency_keys (key, request_path, request_hash, locked_at, created_at, expires_at)
        VALUES (:key, :path, :hash, now(), now(), now() + '24 hours') ON CONFLICT DO NOTHING RETURNING id"""
    if row or not db.scalar(text(insert), values):
        return JSONResponse({}, 409)
    db.commit()
    try:
        result, status = work()
    except OSError:
        result, status = {}, 500
    store = "UPDATE idempotency_keys SET response_status = :status, response_body = :body, completed_at = now()"
    statement = "DELETE FROM idempotency_keys" if status >= 500 else store
    db.execute(text(statement + " WHERE key = :key"), {"key": key, "status": status, "body": json.dumps(result)})
    db.commit()
    return JSONResponse(result, status)


@app.post("/payments")
def start_payment(order_id: str = Body(embed=True), idempotency_key: str = Header(None),
                  buyer: str = Depends(get_buyer), db: Session = Depends(get_db)) -> Response:
    if not idempotency_key:
        return JSONResponse({}, 400)
    return run_once(db, idempotency_key, "/payments", order_id, lambda: create_trade(db, buyer, order_id))


@app.post("/webhooks/alipay")
def receive_webhook(event: dict[str, str] = Depends(verify_webhook), db: Session = Depends(get_db)) -> Response:
    def credit() -> tuple[str, int]:
        if event["trade_status"] in PAID:
            credit_order(db, event["out_trade_no"])
        return "success", 200

    done = run_once(db, "webhook:alipay:" + event["out_trade_no"], "/webhooks/alipay", "", credit)
    return PlainTextResponse("success") if done.status_code == 200 else done
