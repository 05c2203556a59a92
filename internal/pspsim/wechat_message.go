package pspsim

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// eventComplaint is a buyer's complaint about a payment.
const eventComplaint = "complaint"

// events implements ownEvents.
func (a *wechatAPI) events() []string { return []string{eventComplaint} }

// message builds the webhook for a payment, a refund or a complaint. A refund's webhook goes to the URL that the
// refund request named. WeChat Pay sends no webhook for a failed, closed or waiting order.
//
// See pay.weixin.qq.com/doc/v3/merchant/4012791861 for payments, and pay.weixin.qq.com/doc/v3/merchant/4013071196 for
// refunds.
func (a *wechatAPI) message(t *trade, e event) (message, error) {
	notification := map[string]any{
		"id": a.eventID(t, e), "resource_type": "encrypt-resource",
	}
	var content map[string]any
	var originalType string
	url := t.notifyURL
	switch e.kind {
	case eventPaid:
		if t.method == wechatMicropay { // A payment code's request has no notify_url.
			return message{}, noEvent(wechatName, e.kind)
		}
		notification["event_type"], notification["summary"] = "TRANSACTION.SUCCESS", "支付成功"
		notification["create_time"] = wechatTime(orCreated(t, t.paidAt))
		originalType, content = "transaction", a.transaction(t)
		content["trade_state"], content["trade_state_desc"] = "SUCCESS", "支付成功"
		a.tellPaid(content, t)
	case eventRefundPartial, eventRefundFull:
		status := a.refundStatus(e.refund)
		notification["event_type"], notification["summary"] = "REFUND."+status, "退款结果通知"
		notification["create_time"] = wechatTime(e.refund.at)
		originalType, url = "refund", e.refund.notifyURL
		content = map[string]any{
			"mchid": a.options.Keys.WeChatMchID, "transaction_id": t.tradeNo, "out_trade_no": t.outTradeNo,
			"refund_id": e.refund.ownNumber, "out_refund_no": e.refund.number, "refund_status": status,
			"user_received_account": e.refund.nameReceiver(),
			"amount": map[string]any{
				"total": t.amount, "refund": e.refund.amount, "payer_total": t.amount, "payer_refund": e.refund.amount,
			},
		}
		if status == wechatSuccess {
			content["success_time"] = wechatTime(e.refund.at)
		}
	case eventComplaint: // pay.weixin.qq.com/wiki/doc/apiv3/apis/chapter10_2_16.shtml
		notification["event_type"], notification["summary"] = "COMPLAINT.CREATE", "产生新投诉"
		notification["create_time"] = wechatTime(orCreated(t, t.paidAt))
		originalType = "payment"
		content = map[string]any{"complaint_id": inventedNumber(t.tradeNo, e.kind), "action_type": "CREATE_COMPLAINT"}
	default:
		return message{}, noEvent(wechatName, e.kind)
	}
	resource, err := a.encrypt(originalType, content)
	if err != nil {
		return message{}, err
	}
	notification["resource"] = resource
	body, err := json.Marshal(notification)
	if err != nil {
		return message{}, fmt.Errorf("write the notification: %w", err)
	}
	return message{
		url: a.target(wechatName, url), body: string(body),
		header: func() (http.Header, error) {
			header, err := a.signature(body)
			header.Set("Content-Type", "application/json")
			return header, err
		},
		accepted: func(ack acknowledgement) bool {
			return ack.Status == http.StatusOK || ack.Status == http.StatusNoContent
		},
	}, nil
}

// eventID returns an event's ID of 36 characters, which is the same in each
// delivery.
func (a *wechatAPI) eventID(t *trade, e event) string {
	digits := fingerprint(t.tradeNo, e.kind, e.refund.number, a.refundStatus(e.refund))
	return strings.Join([]string{digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:32]}, "-")
}

// encrypt encrypts the content of a webhook.
func (a *wechatAPI) encrypt(originalType string, content map[string]any) (map[string]string, error) {
	plain, err := json.Marshal(content)
	if err != nil {
		return nil, fmt.Errorf("write the notification: %w", err)
	}
	sealed, err := a.seal(originalType, plain)
	if err == nil {
		sealed["original_type"] = originalType
	}
	return sealed, err
}

// seal encrypts data with the APIv3 key: AEAD_AES_256_GCM, page 4012071382.
func (a *wechatAPI) seal(about string, plain []byte) (map[string]string, error) {
	block, err := aes.NewCipher([]byte(a.options.Keys.WeChatAPIv3Key))
	if err != nil {
		return nil, fmt.Errorf("encrypt the notification: %w", err)
	}
	sealer, err := cipher.NewGCM(block)
	if err != nil {
		return nil, fmt.Errorf("encrypt the notification: %w", err)
	}
	nonce := randomHex(6)
	sealed := sealer.Seal(nil, []byte(nonce), plain, []byte(about))
	return map[string]string{
		"algorithm": "AEAD_AES_256_GCM", "nonce": nonce,
		"associated_data": about, "ciphertext": base64.StdEncoding.EncodeToString(sealed),
	}, nil
}
