package outbox

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// Receiver is a merchant's webhook endpoint with its signing keys.
type Receiver struct {
	address string
	signers []*standardwebhooks.Webhook
}

// NewReceiver creates a Receiver for a URL. The argument secrets is a space-separated list of signing secrets: usually
// one, or two during a rotation. The returned error never contains the URL or a secret.
func NewReceiver(address, secrets string) (Receiver, error) {
	parsed, err := url.Parse(address)
	if err != nil || (parsed.Scheme != "http" && parsed.Scheme != "https") || parsed.Host == "" {
		return Receiver{}, errors.New("the address is not a URL such as https://shop.example.com/payonce")
	}
	const advice = "make one with `echo whsec_$(openssl rand -base64 32)`"
	if strings.TrimSpace(secrets) == "" {
		return Receiver{}, errors.New("webhooks need a secret that signs them: " + advice)
	}
	receiver := Receiver{address: address}
	for n, secret := range strings.Fields(secrets) {
		signer, err := standardwebhooks.NewWebhook(secret)
		if err != nil || !strings.HasPrefix(secret, "whsec_") || len(secret) < minSecret {
			return Receiver{}, fmt.Errorf("secret %d is not whsec_ and the base64 of at least 24 random bytes: %s",
				n+1, advice)
		}
		receiver.signers = append(receiver.signers, signer)
	}
	return receiver, nil
}

// minSecret is the length of the shortest secret that Standard Webhooks allows: "whsec_" plus 24 bytes in base64.
const minSecret = len("whsec_") + 32

// post sends an event and returns the HTTP status. An error never contains the URL, which may hold a token.
func (r Receiver) post(ctx context.Context, client *http.Client, event Event) (int, error) {
	body, err := json.Marshal(event)
	if err != nil {
		return 0, fmt.Errorf("encode the event: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, r.address, bytes.NewReader(body))
	if err != nil {
		return 0, errors.New("invalid webhook URL")
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", event.ID)
	if err := r.sign(request.Header, event.ID, body); err != nil {
		return 0, err
	}
	response, err := client.Do(request)
	if err != nil {
		if failed, ok := errors.AsType[*url.Error](err); ok {
			err = failed.Err
		}
		return 0, fmt.Errorf("post to %s: %w", request.URL.Host, err)
	}
	defer func() { _ = response.Body.Close() }()
	_, _ = io.Copy(io.Discard, io.LimitReader(response.Body, 64<<10))
	return response.StatusCode, nil
}

// sign adds the Standard Webhooks headers. It escapes periods in the ID, because a period separates the signed parts.
func (r Receiver) sign(header http.Header, id string, body []byte) error {
	id, now := strings.ReplaceAll(id, ".", "%2E"), time.Now()
	signatures := make([]string, len(r.signers))
	for n, signer := range r.signers {
		signature, err := signer.Sign(id, now, body)
		if err != nil {
			return fmt.Errorf("sign the webhook: %w", err)
		}
		signatures[n] = signature
	}
	header.Set(standardwebhooks.HeaderWebhookID, id)
	header.Set(standardwebhooks.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	header.Set(standardwebhooks.HeaderWebhookSignature, strings.Join(signatures, " "))
	return nil
}
