package wechat

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

// These headers authenticate a webhook (page 4012791861).
const (
	headerTimestamp = "Wechatpay-Timestamp"
	headerNonce     = "Wechatpay-Nonce"
	headerSignature = "Wechatpay-Signature"
	headerSerial    = "Wechatpay-Serial"
)

// headerAlgorithm is an optional header. If it is present, it must be signatureAlgorithm, which is WeChat Pay's
// default and the only algorithm used with a public key.
const (
	headerAlgorithm    = "Wechatpay-Signature-Type"
	signatureAlgorithm = "WECHATPAY2-SHA256-RSA2048"
)

// sealAlgorithm is the algorithm that encrypts a webhook's content (WeChat Pay docs, page 4012071382).
const sealAlgorithm = "AEAD_AES_256_GCM"

// probeSignature is the prefix of the invalid signatures that WeChat Pay sends to test that merchants reject
// them (page 4013053249).
const probeSignature = "WECHATPAY/SIGNTEST/"

// tolerance is the allowed clock skew of a webhook, in either direction (page 4013053249).
const tolerance = 5 * time.Minute

const eventPaid = "TRANSACTION.SUCCESS"

// complaintPrefix starts the event types of buyers' complaints, which move no money
// (pay.weixin.qq.com/wiki/doc/apiv3/apis/chapter10_2_16.shtml).
const complaintPrefix = "COMPLAINT."

// refundEvents maps each refund event type to the status that its content must have (page 4013071196).
var refundEvents = map[string]string{
	"REFUND.SUCCESS": refundSuccess, "REFUND.CLOSED": refundClosed, "REFUND.ABNORMAL": refundAbnormal,
}

// newAEAD returns the AEAD_AES_256_GCM cipher for the APIv3 key (page 4012071382).
func newAEAD(apiV3Key string) (cipher.AEAD, error) {
	block, err := aes.NewCipher([]byte(apiV3Key))
	if err != nil {
		return nil, fmt.Errorf("wechat: the APIv3 key: %w", err)
	}
	sealed, err := cipher.NewGCM(block)
	if err != nil {
		return nil, fmt.Errorf("wechat: the APIv3 key: %w", err)
	}
	return checkedAEAD{sealed}, nil
}

// checkedAEAD rejects a nonce of the wrong length, which would make crypto/cipher panic.
type checkedAEAD struct{ cipher.AEAD }

// Open implements cipher.AEAD.
func (a checkedAEAD) Open(dst, nonce, ciphertext, additional []byte) ([]byte, error) {
	if len(nonce) != a.NonceSize() {
		return nil, fmt.Errorf("the nonce has %d bytes and not %d", len(nonce), a.NonceSize())
	}
	plain, err := a.AEAD.Open(dst, nonce, ciphertext, additional)
	if err != nil {
		return nil, fmt.Errorf("decrypt: %w", err)
	}
	return plain, nil
}

// envelope is a webhook's body before decryption.
type envelope struct {
	EventType string   `json:"event_type"`
	Resource  resource `json:"resource"`
}

// resource is the part that is encrypted with the APIv3 key.
type resource struct {
	Algorithm      string `json:"algorithm"`
	Ciphertext     []byte `json:"ciphertext"` // base64
	Nonce          string `json:"nonce"`
	AssociatedData string `json:"associated_data"`
}

func (r resource) open(opener cipher.AEAD) ([]byte, error) {
	if r.Algorithm != sealAlgorithm {
		return nil, fmt.Errorf("wechat: the content is sealed by %.64q and not %s", r.Algorithm, sealAlgorithm)
	}
	plain, err := opener.Open(nil, []byte(r.Nonce), r.Ciphertext, []byte(r.AssociatedData))
	if err != nil {
		return nil, errors.New("wechat: the content does not open with the APIv3 key")
	}
	return plain, nil
}

// webhookContent is the decrypted content of a payment or refund webhook.
type webhookContent struct {
	MchID         string `json:"mchid"`
	AppID         string `json:"appid"`
	OutTradeNo    string `json:"out_trade_no"`
	TransactionID string `json:"transaction_id"`
	TradeState    string `json:"trade_state"`
	Attach        string `json:"attach"`
	SuccessTime   string `json:"success_time"`
	RefundID      string `json:"refund_id"`
	OutRefundNo   string `json:"out_refund_no"`
	RefundStatus  string `json:"refund_status"`
	Receiver      string `json:"user_received_account"`
	ComplaintID   string `json:"complaint_id"`
	Amount        struct {
		Total    int64  `json:"total"`
		Refund   int64  `json:"refund"`
		Currency string `json:"currency"`
	} `json:"amount"`
}

// ParseNotification implements psp.Provider. The signature covers the raw JSON body, whose content is encrypted with
// the APIv3 key (pages 4012791861, 4013071196).
//
// A payment has the de-duplication key webhook:wechat:{transaction_id}. A refund appends :refund:{refund_id} to it. A
// refund that has not succeeded also appends its status. Otherwise a later webhook that reports the refund's success
// would have the same key, and be dropped as a duplicate.
func (p *Provider) ParseNotification(ctx context.Context, header http.Header, body []byte) (psp.Notification, error) {
	if err := p.checkHeader(header); err != nil {
		return psp.Notification{}, err
	}
	request := &http.Request{Header: header, Body: io.NopCloser(bytes.NewReader(body))}
	if err := p.signatures.Validate(ctx, request); err != nil {
		return psp.Notification{}, errors.New("wechat: the webhook's signature does not verify")
	}
	eventType, reported, err := p.decryptWebhook(body)
	if err != nil {
		return psp.Notification{}, err
	}
	if strings.HasPrefix(eventType, complaintPrefix) {
		// A complaint's content names no merchant, but it was decrypted with this merchant's APIv3 key, so it
		// is ours.
		return psp.Notification{Event: psp.EventOther, Warning: fmt.Sprintf(
			"%s: respond to the buyer's complaint %.64q on %s", eventType, reported.ComplaintID, platform)}, nil
	}
	if err := p.checkContent(reported); err != nil {
		return psp.Notification{}, err
	}
	n := psp.Notification{
		Number: reported.OutTradeNo, Mark: psp.ParseMark(reported.Attach), TradeNo: reported.TransactionID, Key: "webhook:wechat:" + reported.TransactionID,
		Money: money.Money{Amount: reported.Amount.Total, Currency: currency},
	}
	if eventType == eventPaid {
		return p.payment(n, reported)
	}
	return refunded(n, eventType, reported)
}

// decryptWebhook decrypts a webhook body that has been verified. It does not use the SDK's parser, which
// panics if the resource is missing and includes the request in its errors.
func (p *Provider) decryptWebhook(body []byte) (eventType string, reported webhookContent, err error) {
	var outer envelope
	if err := json.Unmarshal(body, &outer); err != nil {
		return "", reported, errors.New("wechat: the webhook is not the expected JSON")
	}
	plain, err := outer.Resource.open(p.opener)
	if err != nil {
		return "", reported, err
	}
	if err := json.Unmarshal(plain, &reported); err != nil {
		return "", reported, errors.New("wechat: the webhook's content is not the expected JSON")
	}
	return outer.EventType, reported, nil
}

// checkHeader rejects malformed headers before any key is used. Each header must occur once, so that two
// parsers cannot see different values.
func (p *Provider) checkHeader(header http.Header) error {
	for _, name := range []string{headerTimestamp, headerNonce, headerSignature, headerSerial} {
		if values := header.Values(name); len(values) != 1 || values[0] == "" {
			return fmt.Errorf("wechat: the webhook must have the header %s once", name)
		}
	}
	seconds, err := strconv.ParseInt(header.Get(headerTimestamp), 10, 64)
	switch {
	case strings.HasPrefix(header.Get(headerSignature), probeSignature):
		return errors.New("wechat: the webhook is a probe with a wrong signature")
	case header.Get(headerAlgorithm) != "" && header.Get(headerAlgorithm) != signatureAlgorithm:
		return fmt.Errorf("wechat: the webhook is signed by %.64q and not %s", header.Get(headerAlgorithm), signatureAlgorithm)
	case strings.HasPrefix(header.Get(headerSerial), publicKeyPrefix) && header.Get(headerSerial) != p.config.PublicKeyID:
		return fmt.Errorf("wechat: the webhook is signed with the public key %.64q, which is not configured",
			header.Get(headerSerial))
	case err != nil || time.Since(time.Unix(seconds, 0)).Abs() >= tolerance:
		return fmt.Errorf("wechat: the webhook's time %.20q is not within %s of ours", header.Get(headerTimestamp), tolerance)
	}
	return nil
}

// checkContent rejects a webhook that is for another merchant or lacks a required field. The app ID and currency are
// checked only if present, because a refund webhook has neither.
func (p *Provider) checkContent(reported webhookContent) error {
	switch {
	case reported.MchID != p.config.MchID:
		return fmt.Errorf("wechat: the webhook is for merchant %q", reported.MchID)
	case reported.AppID != "" && !slices.Contains(p.appIDs, reported.AppID):
		return fmt.Errorf("wechat: the webhook is for app %q", reported.AppID)
	case reported.OutTradeNo == "" || reported.TransactionID == "":
		return errors.New("wechat: the webhook names no out_trade_no or no transaction_id")
	case reported.Amount.Total < 1 || (reported.Amount.Currency != "" && reported.Amount.Currency != currency):
		return errors.New("wechat: the webhook has no amount in CNY")
	}
	return nil
}

func (p *Provider) payment(n psp.Notification, reported webhookContent) (psp.Notification, error) {
	switch {
	case reported.AppID == "":
		return psp.Notification{}, errors.New("wechat: the webhook of a payment names no app")
	case tradeStates[reported.TradeState] != psp.Succeeded:
		return psp.Notification{}, fmt.Errorf("wechat: the webhook of a payment has trade_state %q", reported.TradeState)
	}
	n.Event, n.Code, n.PaidAt = psp.EventPaid, reported.TradeState, parseTime(reported.SuccessTime)
	return n, nil
}

// refunded builds the event of one refund. An undelivered refund (ABNORMAL) may succeed later.
func refunded(n psp.Notification, eventType string, reported webhookContent) (psp.Notification, error) {
	state, known := refundEvents[eventType]
	switch {
	case !known:
		return psp.Notification{}, fmt.Errorf("wechat: the webhook has an unknown event_type %q", eventType)
	case reported.RefundStatus != state:
		return psp.Notification{}, fmt.Errorf("wechat: the webhook %s has refund_status %q", eventType, reported.RefundStatus)
	case reported.RefundID == "" || reported.OutRefundNo == "" || reported.Amount.Refund < 1 || reported.Amount.Refund > reported.Amount.Total:
		return psp.Notification{}, errors.New("wechat: the webhook of a refund names no refund, or no amount of the order's")
	}
	n.Code, n.RefundTradeNo, n.ReturnedAt = state, reported.RefundID, parseTime(reported.SuccessTime)
	n.ToMerchant = state == refundSuccess && isMerchantAccount(reported.Receiver)
	n.Key += ":refund:" + reported.RefundID
	if state != refundSuccess {
		n.Key += ":" + state
	}
	n.RefundID, n.Refunded = reported.OutRefundNo, money.Money{Amount: reported.Amount.Refund, Currency: currency}
	switch {
	case state == refundAbnormal:
		n.Event = psp.EventRefundUndelivered
	case state == refundClosed:
		n.Event = psp.EventRefundFailed
	case reported.Amount.Refund == reported.Amount.Total:
		n.Event = psp.EventRefundFull
	default:
		n.Event = psp.EventRefundPartial
	}
	return n, nil
}

// Acknowledge implements psp.Provider. WeChat Pay requires only the status 200 or 204 (page 4012791861). The body is
// what earlier editions of that page required.
func (p *Provider) Acknowledge() psp.Acknowledgement {
	return psp.Acknowledgement{Status: http.StatusOK, ContentType: "application/json", Body: []byte(`{"code":"SUCCESS"}`)}
}
