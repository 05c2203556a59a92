package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"image/png"
	"log"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/boombuler/barcode"
	"github.com/boombuler/barcode/qr"
)

// told is what the page learns of its order.
type told struct {
	// State is scan, open, card, failed, paid, closed or browser; empty: nothing has changed.
	State string `json:"state,omitempty"`
	// Order is the number of an order that is paid.
	Order string `json:"order,omitempty"`
	// Charge is payonce's number of the attempt to pay, Link is where the buyer pays
	// it, and Code the same as a picture.
	Charge string `json:"charge,omitempty"`
	Link   string `json:"link,omitempty"`
	Code   []byte `json:"code,omitempty"`
	// Secret lets Stripe's form in the page take a card for this attempt.
	Secret string `json:"secret,omitempty"`
	// Left is for how many seconds they work, where that is known.
	Left float64 `json:"left,omitempty"`
}

// terms are what payonce is asked for beside the order, for the way that the buyer chose;
// nil: there is no such way.
func (s shop) terms(r *http.Request, way string) map[string]any {
	here := r.Header.Get("Origin") + "/"
	phone := onPhone(r)
	switch {
	case way == "card" && s.card.Key != "": // a form in our page
		return map[string]any{"provider": "stripe", "method": "element"}
	case way == "2c2p": // a page for cards
		return map[string]any{"provider": way, "frontendReturnUrl": here}
	case way == "alipay-page": // for whom logs in there, or scans the code there
		return map[string]any{"provider": "alipay", "method": "page", "return_url": here}
	case way == "alipay" && phone:
		return map[string]any{"provider": way, "method": "wap", "return_url": here}
	case way == "wechat" && phone:
		address, _, _ := net.SplitHostPort(r.RemoteAddr) // behind a proxy: from the header that it sets
		return map[string]any{"provider": way, "method": "h5", "h5_type": "Wap", "payer_client_ip": address}
	case way == "alipay", way == "wechat": // a code to scan
		return map[string]any{"provider": way}
	}
	return nil
}

// onPhone tells a phone, which cannot scan its own code: the wallet's app is opened there.
func onPhone(r *http.Request) bool { return strings.Contains(r.UserAgent(), "Mobi") }

// needsBrowser reports a wallet's page that does not work inside WeChat's own browser. WeChat blocks Alipay's pages, and
// takes its own payments there only by the method jsapi.
func needsBrowser(r *http.Request, terms map[string]any) bool {
	method := terms["method"]
	return strings.Contains(r.UserAgent(), "MicroMessenger") && (method == "h5" || method == "wap" || method == "page")
}

// pay begins an attempt to pay the order. The same key again gives the same answer.
func (s shop) pay(r *http.Request) (told, error) {
	order, key, request := orderOf(r), r.Header.Get("Idempotency-Key"), s.terms(r, r.PostFormValue("way"))
	if order == "" || key == "" || len(key) > 100 || request == nil {
		return told{}, errPage
	}
	if needsBrowser(r, request) {
		return told{State: "browser"}, nil
	}
	key = order + "." + key // so that one visitor's key never meets another's
	if address, named := request["payer_client_ip"].(string); named {
		key += "." + address // in another network it is another request
	}
	request["order_id"], request["amount"], request["currency"], request["subject"] = order, price, currency, subject
	var charge struct {
		ID    string            `json:"charge_id"`
		Next  map[string]string `json:"next_action"`
		Until time.Time         `json:"payable_until"`
	}
	err := s.payonce.post(r.Context(), "/v1/charges", key, request, &charge)
	var refused problem
	switch errors.As(err, &refused); {
	case refused.Code == "order_paid":
		return told{State: "paid", Order: order}, nil
	case refused.Retry == "never": // closed, or begun with another price
		return told{State: "closed"}, nil
	case refused.Retry == "new_key":
		return told{State: "failed"}, nil
	case err != nil:
		return told{}, err
	}
	result := told{State: "open", Charge: charge.ID, Link: charge.Next["payment_url"]}
	if secret := charge.Next["client_secret"]; secret != "" {
		result.State, result.Secret = "card", secret
	}
	if app := charge.Next["h5_url"]; app != "" {
		result.Link = app + "&redirect_url=" + url.QueryEscape(r.Header.Get("Origin")+"/")
	}
	if !charge.Until.IsZero() {
		result.Left = time.Until(charge.Until).Seconds()
	}
	if code := charge.Next["code_url"]; code != "" {
		result.State, result.Link = "scan", code
		result.Code, err = picture(code)
	}
	return result, err
}

// look tells whether the order has an end, or the charge that the page shows.
func (s shop) look(r *http.Request) (told, error) {
	id, shown := orderOf(r), r.FormValue("charge")
	if id == "" {
		return told{State: "closed"}, nil
	}
	var order struct {
		Status string `json:"status"`
		Open   string `json:"open_charge_id"`
	}
	err := s.payonce.get(r.Context(), "/v1/orders/"+id, &order)
	var refused problem
	switch errors.As(err, &refused); {
	case refused.Code == "not_found": // nobody has clicked Pay yet
		return told{}, nil
	case err != nil:
		return told{}, err
	case order.Status == "paid", order.Status == "partially_refunded", order.Status == "refunded":
		return told{State: "paid", Order: id}, nil
	case order.Status == "closed":
		return told{State: "closed"}, nil
	case shown != "" && shown != order.Open:
		return told{State: "failed"}, nil
	}
	return told{}, nil
}

var errPage = errors.New("paying needs JavaScript and cookies")

// answer writes what a function tells. After 503 the page sends the same again.
func answer(tell func(*http.Request) (told, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		result, err := tell(r)
		if errors.Is(err, errPage) {
			text := view{chinese: readsChinese(r)}.Say("Paying needs JavaScript and cookies.", "支付需要启用 JavaScript 和 Cookie。")
			http.Error(w, text, http.StatusBadRequest)
			return
		}
		if err != nil {
			var refused problem
			if errors.As(err, &refused); refused.Retry != "same_key" && r.Context().Err() == nil {
				log.Print(err)
			}
			w.Header().Set("Retry-After", cmp.Or(refused.retryAfter, "2"))
			http.Error(w, view{chinese: readsChinese(r)}.Say("Please try again.", "请重试。"), http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_ = json.NewEncoder(w).Encode(result)
	}
}

// picture is a QR code as PNG.
func picture(text string) ([]byte, error) {
	code, err := qr.Encode(text, qr.M, qr.Auto)
	if err == nil {
		code, err = barcode.Scale(code, 400, 400)
	}
	var file bytes.Buffer
	if err == nil {
		err = png.Encode(&file, code)
	}
	if err != nil {
		return nil, fmt.Errorf("draw a QR code: %w", err)
	}
	return file.Bytes(), nil
}
