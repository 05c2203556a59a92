package pspsim

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// The kinds of request in 2C2P's "payment maintenance" API, which acts on an existing payment
// (payment-maintenance-how-it-works).
const (
	twoctwopInquiry      = "I"
	twoctwopVoid         = "V"
	twoctwopRefunding    = "R"
	twoctwopRefundStatus = "RS"
)

// twoctwopOps maps each kind of payment maintenance request to an operation name. The simulator counts requests and
// injects faults by that name.
var twoctwopOps = map[string]string{
	twoctwopInquiry: opQuery, twoctwopVoid: "void", twoctwopRefunding: opRefund, twoctwopRefundStatus: opQuery,
}

// twoctwopOwn holds the user-defined fields that the merchant sends with a
// refund.
type twoctwopOwn struct {
	UserDefined1 string `xml:"userDefined1,omitempty"`
	UserDefined2 string `xml:"userDefined2,omitempty"`
	UserDefined3 string `xml:"userDefined3,omitempty"`
	UserDefined4 string `xml:"userDefined4,omitempty"`
	UserDefined5 string `xml:"userDefined5,omitempty"`
}

// twoctwopAction is a payment maintenance request
// (payment-maintenance-refund-guide, payment-maintenance-void-guide,
// payment-maintenance-refund-status-guide).
type twoctwopAction struct {
	XMLName       xml.Name `xml:"PaymentProcessRequest"`
	Version       string   `xml:"version"`
	MerchantID    string   `xml:"merchantID"`
	InvoiceNo     string   `xml:"invoiceNo"`
	ActionAmount  string   `xml:"actionAmount"`
	ProcessType   string   `xml:"processType"`
	IdempotencyID string   `xml:"idempotencyID"`
	NotifyURL     string   `xml:"notifyURL"`
	twoctwopOwn
	// hold leaves a refund pending until the action refund_succeeds or refund_fails ends it.
	hold bool
}

// twoctwopResult is a payment maintenance response. Each refund in its list is
// encoded as XML attributes (payment-maintenance-refund-status-inquiry).
type twoctwopResult struct {
	XMLName             xml.Name            `xml:"PaymentProcessResponse"`
	Version             string              `xml:"version"`
	TimeStamp           string              `xml:"timeStamp"`
	RespCode            string              `xml:"respCode"`
	RespDesc            string              `xml:"respDesc"`
	ProcessType         string              `xml:"processType,omitempty"`
	InvoiceNo           string              `xml:"invoiceNo,omitempty"`
	Amount              string              `xml:"amount,omitempty"`
	Status              string              `xml:"status,omitempty"`
	ApprovalCode        string              `xml:"approvalCode,omitempty"`
	ReferenceNo         string              `xml:"referenceNo,omitempty"`
	RefundReferenceNo   string              `xml:"refundReferenceNo,omitempty"`
	TransactionDateTime string              `xml:"transactionDateTime,omitempty"`
	MaskedPan           string              `xml:"maskedPan,omitempty"`
	ECI                 string              `xml:"eci,omitempty"`
	Refunds             *twoctwopRefundList `xml:"refundList"`
	PaymentScheme       string              `xml:"paymentScheme,omitempty"`
	ProcessBy           string              `xml:"processBy,omitempty"`
}

type twoctwopRefundList struct {
	Refund []twoctwopRefundRecord `xml:"refund"`
}

type twoctwopRefundRecord struct {
	Amount       string `xml:"amount,attr"`
	Status       string `xml:"status,attr"`
	ReferenceNo  string `xml:"referenceNo,attr"`
	DateTime     string `xml:"dateTime,attr"`
	UserDefined1 string `xml:"userDefined1,attr,omitempty"`
	UserDefined2 string `xml:"userDefined2,attr,omitempty"`
	UserDefined3 string `xml:"userDefined3,attr,omitempty"`
	UserDefined4 string `xml:"userDefined4,attr,omitempty"`
	UserDefined5 string `xml:"userDefined5,attr,omitempty"`
}

// maintain decrypts and executes one payment maintenance request, and encrypts
// the response.
func (a *twoctwopAPI) maintain(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxTwoCTwoPBytes))
	if err != nil {
		w.WriteHeader(http.StatusRequestEntityTooLarge)
		return
	}
	action, err := a.unseal(string(body))
	if err != nil {
		a.count(twoctwopName, "maintenance")
		a.result(action, "96", "Unable to decrypt.")().write(w)
		return
	}
	op, known := twoctwopOps[action.ProcessType]
	if !known {
		a.count(twoctwopName, "maintenance")
		a.result(action, "17", "Request type is invalid.")().write(w)
		return
	}
	a.count(twoctwopName, op)
	lackFunds := func() answer { return a.reject(action, "46", "Insufficient funds for refund.") }
	process := func() answer { return a.maintained(action) }
	a.mu.Lock()
	if earlier, ok := a.rejected[[2]string{action.InvoiceNo, action.IdempotencyID}]; ok {
		process = a.result(action, earlier.code, earlier.description)
	}
	a.mu.Unlock()
	a.respond(w, r, call{
		provider: twoctwopName, op: op, payment: action.InvoiceNo, systemError: a.result(action, "99", "Unable to complete the request."),
		refused:  a.result(action, "44", "Refund rejected."),
		rejected: func(f Fault) answer { return a.result(action, f.Code, cmp.Or(f.Message, "Request rejected."))() },
		pending: func() answer {
			action.hold = true
			return process()
		},
		lowBalance: func() answer { return a.locked(lackFunds) }, do: process,
	})
}

// unseal verifies and decrypts a request. The merchant has encrypted the XML with 2C2P's key as a JWE (RSA-OAEP and
// A256GCM), and then signed the result as a JWS (PS256); see reference-jwt-with-key.
func (a *twoctwopAPI) unseal(body string) (twoctwopAction, error) {
	var action twoctwopAction
	outer, err := jose.ParseSignedCompact(body, []jose.SignatureAlgorithm{jose.PS256})
	if err != nil {
		return action, fmt.Errorf("read the signature: %w", err)
	}
	inner, err := outer.Verify(&a.options.Keys.twoctwopMerchant.PublicKey)
	if err != nil {
		return action, fmt.Errorf("verify the signature: %w", err)
	}
	sealed, err := jose.ParseEncryptedCompact(string(inner), []jose.KeyAlgorithm{jose.RSA_OAEP},
		[]jose.ContentEncryption{jose.A256GCM})
	if err != nil {
		return action, fmt.Errorf("read the encryption: %w", err)
	}
	plain, err := sealed.Decrypt(a.options.Keys.twoctwopPlatform)
	if err != nil {
		return action, fmt.Errorf("decrypt: %w", err)
	}
	if err := xml.Unmarshal(plain, &action); err != nil {
		return action, fmt.Errorf("read the XML: %w", err)
	}
	return action, nil
}

// seal encrypts a response to the merchant and signs it as 2C2P.
func (a *twoctwopAPI) seal(result twoctwopResult) (string, error) {
	plain, errXML := xml.Marshal(result)
	encrypter, errKey := jose.NewEncrypter(jose.A256GCM,
		jose.Recipient{Algorithm: jose.RSA_OAEP, Key: &a.options.Keys.twoctwopMerchant.PublicKey}, nil)
	signer, errSigner := jose.NewSigner(jose.SigningKey{Algorithm: jose.PS256, Key: a.options.Keys.twoctwopPlatform},
		(&jose.SignerOptions{}).WithType("JWT"))
	if err := errors.Join(errXML, errKey, errSigner); err != nil {
		return "", fmt.Errorf("seal an answer: %w", err)
	}
	sealed, err := encrypter.Encrypt(plain)
	if err != nil {
		return "", fmt.Errorf("encrypt an answer: %w", err)
	}
	inner, err := sealed.CompactSerialize()
	if err != nil {
		return "", fmt.Errorf("encrypt an answer: %w", err)
	}
	signed, err := signer.Sign([]byte(inner))
	if err != nil {
		return "", fmt.Errorf("sign an answer: %w", err)
	}
	return signed.CompactSerialize()
}

func (a *twoctwopAPI) result(action twoctwopAction, code, description string) func() answer {
	return func() answer {
		return a.sealed(action, twoctwopResult{RespCode: code, RespDesc: description})
	}
}

func (a *twoctwopAPI) sealed(action twoctwopAction, result twoctwopResult) answer {
	result.Version, result.TimeStamp = action.Version, time.Now().In(twoctwopZone).Format("020106150405")
	result.ProcessType, result.InvoiceNo = action.ProcessType, action.InvoiceNo
	body, err := a.seal(result)
	if err != nil {
		return answer{status: http.StatusInternalServerError}
	}
	return answer{status: http.StatusOK, header: http.Header{"Content-Type": {"text/plain; charset=utf-8"}}, body: []byte(body)}
}
