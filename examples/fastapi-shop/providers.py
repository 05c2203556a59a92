"""Alipay and WeChat Pay, through python-alipay-sdk and wechatpayv3. Amounts are in fen."""

import json
import os
from collections.abc import Callable
from datetime import UTC, datetime, timedelta, timezone
from decimal import Decimal
from typing import Any, Literal

from alipay import AliPay, AliPayConfig  # type: ignore
from models import Order
from wechatpayv3 import WeChatPay, WeChatPayType  # type: ignore

TIMEOUT = float(os.environ.get("SHOP_TIMEOUT", "10"))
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

BEIJING = timezone(timedelta(hours=8))
ALIPAY_PAID = ("TRADE_SUCCESS", "TRADE_FINISHED")

# open: the trade waits for the buyer.
# unpaid: there is no trade, or it was closed without a payment. Before the order expires, one may still appear.
# paid: the buyer paid what the order asks for.
# irregular: the buyer paid, but the payment was refunded or does not match the order.
TradeState = Literal["open", "unpaid", "paid", "irregular"]


class ProviderError(Exception):
    """The provider's response is missing or unexpected. This never means that the order is unpaid."""


def call(function: Callable[..., Any], *args: object, **kwargs: object) -> Any:
    try:
        return function(*args, **kwargs)
    except Exception as error:  # wechatpayv3 raises plain Exception
        raise ProviderError(repr(error)) from error


class AlipayRedirect:
    def create_url(self, order: Order) -> str:
        """Signs a link to Alipay's payment page. Alipay learns of the order only when the buyer uses the link."""
        terms = {
            "out_trade_no": order.id,
            "total_amount": f"{Decimal(order.amount) / 100:.2f}",
            "subject": order.sku,
            "product_code": "FAST_INSTANT_TRADE_PAY",
            # No call can close an unused link. Without this absolute time, it could be paid for 15 days.
            "time_expire": format_alipay_time(order.expires_at),
        }
        now = format_alipay_time(datetime.now(UTC))  # the library would use this machine's time zone
        return f"{alipay._gateway}?{alipay.client_api('alipay.trade.page.pay', terms, timestamp=now)}"

    def query(self, order: Order) -> TradeState:
        trade = call(alipay.server_api, "alipay.trade.query", {"out_trade_no": order.id})
        status = trade.get("trade_status")
        if trade.get("sub_code") == "ACQ.TRADE_NOT_EXIST":
            return "unpaid"
        if status == "WAIT_BUYER_PAY":
            return "open"
        if status == "TRADE_CLOSED":  # A fully refunded trade has this status too.
            return "irregular" if trade.get("send_pay_date") else "unpaid"
        if status in ALIPAY_PAID:
            return "paid" if Decimal(trade["total_amount"]) * 100 == order.amount else "irregular"
        # The library returns most errors instead of raising them.
        raise ProviderError(f"Alipay's query returned {trade.get('code')} {trade.get('sub_code') or status}")

    def close(self, order: Order) -> None:
        # Never use alipay.trade.cancel here, because it refunds a trade that has just been paid.
        call(alipay.server_api, "alipay.trade.close", {"out_trade_no": order.id})


def format_alipay_time(moment: datetime) -> str:
    return f"{moment.astimezone(BEIJING):%Y-%m-%d %H:%M:%S}"


class WeChatQRCode:
    def create_url(self, order: Order) -> str:
        """Returns the text of a QR code, which replaces the order's earlier code.

        WeChat Pay rejects a resend unless its parameters are identical, so they all come from the stored order.
        """
        expiry = order.expires_at.astimezone(BEIJING).isoformat(timespec="seconds")
        amount = {"total": order.amount, "currency": "CNY"}
        status, body = call(wechat.pay, order.sku, order.id, amount, time_expire=expiry)
        if status != 200:
            raise ProviderError(f"WeChat Pay returned no QR code: {status} {body!r:.200}")
        return str(json.loads(body)["code_url"])

    def query(self, order: Order) -> TradeState:
        status, body = call(wechat.query, out_trade_no=order.id)
        trade = call(json.loads, body)
        state = trade.get("trade_state")
        if state == "CLOSED" or trade.get("code") in ("ORDER_NOT_EXIST", "ORDERNOTEXIST"):
            return "unpaid"
        if state == "NOTPAY":
            return "open"
        if state == "REFUND":  # The refund may be partial or unfinished.
            return "irregular"
        if state == "SUCCESS":
            is_match = (trade["appid"], trade["amount"]["total"]) == (WECHAT_APP_ID, order.amount)
            return "paid" if is_match else "irregular"
        raise ProviderError(f"WeChat Pay's query returned {status} {trade.get('code') or state}")

    def close(self, order: Order) -> None:
        call(wechat.close, order.id)


PROVIDERS: dict[str, AlipayRedirect | WeChatQRCode] = {"alipay": AlipayRedirect(), "wechat": WeChatQRCode()}
