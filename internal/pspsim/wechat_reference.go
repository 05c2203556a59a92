package pspsim

import (
	"encoding/json"
	"net/http"
)

const wechatReferenceUsed = "OUT_TRADE_NO_USED"

// takeReference binds a reference to a payment code, unless it is taken already, and returns the code that it is bound
// to. An empty code takes the reference for nobody. No query shows any of this. docs/reference/simulated-rules.md says
// which of these rules are unconfirmed. The caller holds mu.
func (a *wechatAPI) takeReference(reference, code string) string {
	if first, isTaken := a.firstCodes[reference]; isTaken {
		return first
	}
	if a.firstCodes == nil {
		a.firstCodes = map[string]string{}
	}
	a.firstCodes[reference] = code
	return code
}

// rememberDecline keeps the reference of a charge that an injected fault declined, if the charge carried a payment code
// or the fault calls the reference taken. The caller holds mu.
func (a *wechatAPI) rememberDecline(r wechatRequest, fault Fault) {
	var order wechatCodeOrder
	switch err := json.Unmarshal(r.body, &order); {
	case err != nil || fault.Op != opCharge:
	case fault.Code == wechatReferenceUsed:
		a.takeReference(order.OutTradeNo, "")
	case order.Payer.AuthCode != "":
		a.takeReference(order.OutTradeNo, order.Payer.AuthCode)
	}
}

func (a *wechatAPI) referenceUsed() answer {
	return a.error(http.StatusForbidden, wechatReferenceUsed, "商户订单号重复")()
}
