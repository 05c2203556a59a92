"""The recommended checkout, with its reconciler and its webhook."""

import functools
from typing import Any

import payonce
from fastapi import Depends, Header
from fastapi.responses import JSONResponse
from pydantic import BaseModel
from shop import LEASE, app, describe_job, get_db, guard, log_in, provider
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession

RECORD = text("SELECT record_charge(:id, :order_id, :status, :has_response)")
Charge = dict[str, str]


class Purchase(BaseModel):
    order_id: str


async def write_note(purchase: Purchase) -> dict[str, Any]:
    return purchase.model_dump()


def name_charge(purchase: Purchase, attempt: payonce.Claim | payonce.Doubt) -> dict[str, str]:
    return {"order": purchase.order_id, "key": attempt.reference("charge")}


async def list_charges(name: dict[str, str]) -> list[Charge]:
    found = await provider.get("/charges", params=name)
    return [] if found.status_code == 404 else found.raise_for_status().json()["charges"]


def build_response(order_id: str, result: str) -> tuple[dict[str, str], int]:
    return {"order_id": order_id, "result": result}, {"ordered": 201, "pending": 202}.get(result, 402)


async def sell(purchase: Purchase, db: AsyncSession, claim: payonce.Claim) -> str:
    if not await db.scalar(text("SELECT is_for_sale(:id)"), {"id": purchase.order_id}):
        return "sold_out"
    name = name_charge(purchase, claim)
    charges = await list_charges(name) if claim.recovered else []
    charge = charges[0] if charges else (await provider.post("/charges", params=name)).raise_for_status().json()
    await claim.hold(db)
    return await db.scalar(RECORD, {**charge, "has_response": False})


async def settle(db: AsyncSession, doubt: payonce.Doubt, charges: list[Charge]) -> payonce.Verdict:
    def describe(order_id: str, result: str) -> tuple[Any, ...]:
        return (result,) if doubt.target == "RUN" else build_response(order_id, result)

    if not charges:
        return payonce.Unpaid(*describe(doubt.note["order_id"], "unpaid"))
    if any(charge["status"] == "pending" for charge in charges):
        return payonce.Unknown()
    results = [await db.scalar(RECORD, {**charge, "has_response": bool(doubt.response)}) for charge in charges]
    return payonce.Paid(*describe(charges[0]["order_id"], "ordered" if "ordered" in results else "refunded"))


def add_checkout(form: str) -> None:
    def list_options(note: object) -> dict[str, Any]:
        return {"recovers": "recovers" in form, "lease": LEASE, "note": note}

    @app.post("/checkout/routes/" + form)
    @guard.route(scope=Depends(log_in), transaction=Depends(get_db), **list_options(Depends(write_note)))
    async def check_out(purchase: Purchase, claim: payonce.Claim, db: AsyncSession = Depends(get_db)) -> JSONResponse:
        return JSONResponse(*build_response(purchase.order_id, await sell(purchase, db, claim)))

    @app.post("/checkout/jobs/" + form)
    async def run_job(purchase: Purchase, idempotency_key: str = Header(), db: AsyncSession = Depends(get_db)) -> Any:
        work, options = functools.partial(sell, purchase, db), list_options(await write_note(purchase))
        run = guard.run("shop", idempotency_key, purchase.order_id, work, transaction=db, **options)
        return await describe_job(run)


@app.post("/reconcile")
async def reconcile(db: AsyncSession = Depends(get_db)) -> Any:
    return await guard.reconcile(db, lambda doubt: list_charges(name_charge(Purchase(**doubt.note), doubt)), settle)


@app.post("/webhook", status_code=204)
async def receive_event(event: dict[str, Any], db: AsyncSession = Depends(get_db)) -> None:
    await guard.confirm_paid(db, "shop", event["key"], lambda tx, doubt: settle(tx, doubt, [event["charge"]]))
