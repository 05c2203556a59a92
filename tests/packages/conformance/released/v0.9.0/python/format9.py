"""Serves the checkout that 0.9.0 printed. Do not adapt this program to later versions."""

import checkout
import payonce
from fastapi import Depends, FastAPI

app = FastAPI()
guard = payonce.Guard(checkout.engine, html_refusals=False)
guard.attach(app)
app.post("/reconcile")(checkout.finish_payments)


@app.post("/json-only", status_code=404)
@guard.route(scope=Depends(checkout.get_buyer))
def refuse_in_json() -> None:
    pass


@app.post("/reconcile-blindly")
def reconcile_blindly() -> int:
    counts = guard.reconcile_sync(checkout.engine, lambda _: [], checkout.settle_charges, match={"kind": "checkout"})
    return counts.contradicted


app.mount("/", checkout.app)
