"""Alipay and WeChat Pay, through python-alipay-sdk and wechatpayv3. Amounts are in fen."""

import json
import logging
import os
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Literal
from urllib.parse import parse_qsl

from alipay import AliPay, AliPayConfig  # type: ignore
from fastapi import Request
from wechatpayv3 import WeChatPay, WeChatPayType  # type: ignore

TIMEOUT = float(os.environ.get("SHOP_TIMEOUT", "10"))
LEASE = float(os.environ.get("SHOP_LEASE", "60"))
PUBLIC_URL = os.environ["SHOP_PUBLIC_URL"]
WECHAT_APP_ID, WECHAT_MCH_ID = os.environ["WECHAT_APP_ID"], os.environ["WECHAT_MCH_ID"]
WECHAT_PUBLIC_KEY_ID = os.environ["WECHAT_PUBLIC_KEY_ID"]

alipay = AliPay(
    appid=os.environ["ALIPAY_APP_ID"],
    app_private_key_string=os.environ["ALIPAY_PRIVATE_KEY"],
    alipay_public_key_string=os.environ["ALIPAY_PUBLIC_KEY"],
    app_notify_url=PUBLIC_URL + "/webhooks/alipay",
    config=AliPayConfig(timeout=TIMEOUT),
)
wechat = WeChatPay(
    WeChatPayType.NATIVE,
    appid=WECHAT_APP_ID,
    mchid=WECHAT_MCH_ID,
    private_key=os.environ["WECHAT_PRIVATE_KEY"],
    cert_serial_no=os.environ["WECHAT_CERT_SERIAL"],
    apiv3_key=os.environ["WECHAT_API_V3_KEY"],
    public_key=os.environ["WECHAT_PUBLIC_KEY"],  # without it, this constructor downloads certificates
    public_key_id=WECHAT_PUBLIC_KEY_ID,
    notify_url=PUBLIC_URL + "/webhooks/wechat",
    timeout=TIMEOUT,
)
# Neither library has an option for the gateway's address, so set their private attributes.
alipay._gateway = os.environ["ALIPAY_GATEWAY_URL"]
wechat._core._gate_way = os.environ["WECHAT_BASE_URL"]

Outcome = Literal["paid", "declined", "not_charged", "unknown"]
PAID = {"TRADE_SUCCESS", "TRADE_FINISHED"}
NOT_PROCESSED = {"not_connected", "20001", "40001", "40002", "40003", "40005", "40006"}
# The error codes that mean a definite decline. Any other code leaves the result unknown, which is the safe default.
DECLINES = {
    "ACQ.PAYMENT_AUTH_CODE_INVALID",
    "ACQ.BUYER_BALANCE_NOT_ENOUGH",
    "ACQ.BUYER_BANKCARD_BALANCE_NOT_ENOUGH",
    "ACQ.BUYER_ENABLE_STATUS_FORBID",
    "ACQ.BUYER_PAYMENT_AMOUNT_DAY_LIMIT_ERROR",
    "ACQ.BUYER_PAYMENT_AMOUNT_MONTH_LIMIT_ERROR",
    "ACQ.NO_PAYMENT_INSTRUMENTS_AVAILABLE",
    "ACQ.PAYMENT_FAIL",
    "ACQ.PAYMENT_REQUEST_HAS_RISK",
}


def charge_alipay(order_id: str, amount: int, subject: str, auth_code: str) -> Outcome:
    """Charges the buyer's payment code. Alipay takes one payment for each out_trade_no, so sending it again is safe."""
    terms = {"out_trade_no": order_id, "total_amount": f"{Decimal(amount) / 100:.2f}", "subject": subject}
    response = call_alipay("alipay.trade.pay", scene="bar_code", auth_code=auth_code, **terms)
    if response.get("code") in NOT_PROCESSED:
        return "not_charged"
    # Query the status, to resolve a timeout. The query also confirms a reported success, which Alipay can still roll
    # back. A missing trade proves nothing yet, because the call may still be on its way.
    if (outcome := query_alipay(order_id, amount)) in ("paid", "declined"):
        return outcome
    return "declined" if response.get("sub_code") in DECLINES else "unknown"


def query_alipay(order_id: str, amount: int) -> Outcome:
    trade = call_alipay("alipay.trade.query", out_trade_no=order_id)
    if trade.get("sub_code") == "ACQ.TRADE_NOT_EXIST":
        return "not_charged"
    if trade.get("trade_status") in PAID and to_fen(trade["total_amount"]) == amount:
        return "paid"
    return "declined" if trade.get("trade_status") == "TRADE_CLOSED" else "unknown"


def to_fen(yuan: str) -> int:
    return int(Decimal(yuan) * 100)


def call_alipay(method: str, **content: str) -> dict[str, Any]:
    """Returns the verified response, or an empty dict after a timeout or any other error that leaves the result
    unknown.
    """
    try:
        return dict(alipay.server_api(method, content))
    except Exception as error:
        logging.warning("%s failed for order %s: %r", method, content["out_trade_no"], error)
        return {"code": "not_connected"} if isinstance(getattr(error, "reason", None), ConnectionRefusedError) else {}


def create_wechat_code(order_id: str, amount: int, description: str) -> str | None:
    try:
        status, body = wechat.pay(description, order_id, {"total": amount, "currency": "CNY"})
    except Exception as error:  # the library raises plain Exception
        status, body = None, repr(error)
    if status != 200:
        logging.warning("WeChat Pay returned no QR code for order %s: %s", order_id, body)
        return None
    return str(json.loads(body)["code_url"])


def query_wechat(order_id: str, amount: int) -> Outcome:
    try:
        trade = json.loads(wechat.query(out_trade_no=order_id)[1])
    except Exception as error:
        logging.warning("The WeChat Pay query failed for order %s: %r", order_id, error)
        return "unknown"
    if trade.get("trade_state") == "SUCCESS" and (trade["appid"], trade["amount"]["total"]) == (WECHAT_APP_ID, amount):
        return "paid"
    return "not_charged" if trade.get("trade_state") in ("NOTPAY", "CLOSED") else "unknown"


@dataclass(frozen=True)
class Webhook:
    """A webhook that the provider has signed, and that is addressed to this application."""

    provider: str
    id: str
    is_paid: bool
    order_id: str
    amount: int


async def verify_alipay(request: Request) -> Webhook | None:
    try:
        form = dict(parse_qsl((await read_body(request)).decode()))
        signature = form.pop("sign")
        if not alipay.verify(form, signature) or form["app_id"] != alipay.appid:
            raise ValueError("wrong signature or app ID")
        return Webhook("alipay", form["notify_id"], form["trade_status"] in PAID, form["out_trade_no"], to_fen(form["total_amount"]))
    except Exception as error:
        logging.warning("Rejected an Alipay webhook: %.200r", error)
        return None


async def verify_wechat(request: Request) -> Webhook | None:
    try:
        # Reject an unknown serial number first. The library would try to download its
        # certificate, and block meanwhile.
        if request.headers["Wechatpay-Serial"] != WECHAT_PUBLIC_KEY_ID:
            raise ValueError("unknown public key")
        if not (event := wechat.callback(request.headers, await read_body(request))):
            raise ValueError("wrong signature or APIv3 key")
        trade, is_paid = event["resource"], event["event_type"] == "TRANSACTION.SUCCESS"
        if trade["mchid"] != WECHAT_MCH_ID or (is_paid and trade["appid"] != WECHAT_APP_ID):
            raise ValueError("wrong merchant ID or app ID")
        return Webhook("wechat", event["id"], is_paid, trade["out_trade_no"], trade["amount"]["total"])
    except Exception as error:
        logging.warning("Rejected a WeChat Pay webhook: %.200r", error)
        return None


async def read_body(request: Request) -> bytes:
    """Reads a webhook's body. Its size is limited, because anybody can post to a webhook's address."""
    body = b""
    async for chunk in request.stream():
        body += chunk
        if len(body) > 2 << 20:
            raise ValueError("the body is too large")
    return body
