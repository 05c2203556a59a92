// Command pay pays an order once, however often it is run.
//
//	PAYONCE_API_KEY=... go run main.go ORDER AMOUNT CURRENCY [PROVIDER]
//
// AMOUNT is in minor units: 1000 CNY is 10.00 yuan. PAYONCE_URL is the address of payonce. PAYONCE_BUDGET is how many
// seconds to keep trying, 300 by default. To resume a payment, run the command again with the same arguments.
//
// Exit codes:
//   - 0: the order is paid.
//   - 1: the payment was refused permanently.
//   - 2: any other error, which means that the result is not known yet.
//   - 64: wrong usage.
package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/cenkalti/backoff/v7"
)

// The exit codes.
const paid, refused, unknown, usage = 0, 1, 2, 64

var client = http.Client{
	Timeout: 40 * time.Second, // for one try: longer than the server's --provider-deadline
	// Do not follow redirects, so that the API key is never sent to another address.
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// reply is a final response, with the fields of a charge or an error that this program uses.
type reply struct {
	ChargeID string `json:"charge_id"`
	Status   any    `json:"status"` // a charge's is a string, and an error's is a number
	Retry    string `json:"retry"`

	code, tries int
	body        []byte
}

// storeKey returns the order's idempotency key, and whether it is new. A shop keeps the key in its order's row instead.
func storeKey(order string) (key string, isNew bool, err error) {
	draft, err := os.CreateTemp(".", "draft")
	if err != nil {
		return "", false, err
	}
	defer func() { _ = os.Remove(draft.Name()) }()
	_, err = draft.WriteString(uuid.New().String())
	if err = errors.Join(err, draft.Sync(), draft.Close()); err != nil {
		return "", false, err
	}
	err = os.Link(draft.Name(), order+".key") // Of several processes, only one can create the link.
	if isNew = err == nil; !isNew && !errors.Is(err, fs.ErrExist) {
		return "", false, err
	}
	stored, err := fs.ReadFile(os.DirFS("."), order+".key")
	return strings.TrimSpace(string(stored)), isNew, err
}

// retryAfter returns an error that makes backoff wait as long as the header asks, in seconds or until a date.
func retryAfter(header string) error {
	seconds, _ := strconv.ParseUint(header, 10, 31) // A value that is too large gives the maximum.
	wait := time.Duration(seconds) * time.Second
	if date, err := http.ParseTime(header); err == nil {
		wait = time.Until(date)
	}
	if wait <= 0 {
		return errors.New("the response is not final")
	}
	return &backoff.RetryAfterError{Duration: wait + rand.N(time.Second)} //nolint:gosec // spreads load, keeps no secret
}

// repeat calls try until it succeeds, or until the next pause would end after the context's deadline.
func repeat(ctx context.Context, try func() (reply, error)) (reply, error) {
	deadline, _ := ctx.Deadline()
	pauses := backoff.NewExponentialBackOff()
	pauses.InitialInterval, pauses.MaxInterval = 100*time.Millisecond, 10*time.Second
	return backoff.Retry(ctx, try, backoff.WithBackOff(pauses), backoff.WithMaxElapsedTime(time.Until(deadline)))
}

// send retries the same request until its response is final.
func send(ctx context.Context, method, path, key string, body []byte) (reply, error) {
	url, tries := cmp.Or(os.Getenv("PAYONCE_URL"), "http://127.0.0.1:8080")+path, 0
	return repeat(ctx, func() (reply, error) {
		tries++
		request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body)) //nolint:gosec // our URL
		if err != nil {
			return reply{}, backoff.Permanent(err)
		}
		request.Header.Set("Authorization", "Bearer "+os.Getenv("PAYONCE_API_KEY"))
		if key != "" {
			request.Header.Set("Content-Type", "application/json")
			request.Header.Set("Idempotency-Key", key)
		}
		response, err := client.Do(request) //nolint:gosec // our URL
		if err != nil {
			return reply{}, err
		}
		defer func() { _ = response.Body.Close() }()
		got := reply{code: response.StatusCode, tries: tries}
		if got.body, err = io.ReadAll(response.Body); err != nil {
			return got, err
		}
		fmt.Fprintf(os.Stderr, "%d: %s\n", got.code, got.body) // A charge has the buyer's QR code or link.
		if after := response.Header.Get("Retry-After"); after != "" || got.code >= 500 ||
			got.code == http.StatusRequestTimeout || got.code == http.StatusTooManyRequests {
			return got, retryAfter(after)
		}
		_ = json.Unmarshal(got.body, &got) // A response that is not from payonce leaves the fields empty.
		return got, nil
	})
}

// poll reads the charge until it has succeeded or failed.
func poll(ctx context.Context, chargeID string) (reply, error) {
	return repeat(ctx, func() (reply, error) {
		charge, err := send(ctx, http.MethodGet, "/v1/charges/"+chargeID, "", nil)
		switch {
		case err != nil || charge.code != http.StatusOK:
			return charge, backoff.Permanent(cmp.Or(err, errors.New("the charge cannot be read")))
		case charge.Status != "succeeded" && charge.Status != "failed":
			return charge, errors.New("the buyer has not paid yet")
		}
		return charge, nil
	})
}

func pay(ctx context.Context, order string, amount json.Number, currency, provider string) (int, error) {
	key, isNew, err := storeKey(order)
	if err != nil {
		return unknown, err
	}
	// A retry with this key must send the same bytes, so include nothing that changes, such as a timestamp.
	body, err := json.Marshal(map[string]any{
		"order_id": order, "provider": provider, "amount": amount, "currency": currency, "subject": "Order " + order,
	})
	if err != nil {
		return unknown, err
	}
	got, err := send(ctx, http.MethodPost, "/v1/charges", key, body)
	switch {
	case err != nil:
		return unknown, err
	case got.code != http.StatusCreated && (got.Retry == "new_key" || got.Retry == "never" || isNew && got.tries == 1):
		return refused, errors.New("the payment was refused")
	case got.ChargeID == "" || got.code != http.StatusCreated:
		// Any other rejection, such as 401, does not show whether an earlier try has paid.
		return unknown, errors.New("the result is unknown")
	}
	charge, err := poll(ctx, got.ChargeID)
	if err != nil {
		return unknown, err
	}
	if charge.Status == "failed" {
		return refused, errors.New("the charge failed")
	}
	fmt.Println(string(charge.body))
	return paid, nil
}

func run() (int, error) {
	words := append(os.Args[1:], "alipay")
	budget, err := strconv.Atoi(cmp.Or(os.Getenv("PAYONCE_BUDGET"), "300"))
	form := regexp.MustCompile(`^[A-Za-z0-9_-]{1,64} [1-9][0-9]{0,14} [A-Z]{3} [a-z0-9]+( alipay)?$`)
	if err != nil || os.Getenv("PAYONCE_API_KEY") == "" || len(words) < 4 || !form.MatchString(strings.Join(words, " ")) {
		return usage, errors.New("usage: PAYONCE_API_KEY=... pay ORDER AMOUNT CURRENCY [PROVIDER]")
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(budget)*time.Second)
	defer cancel()
	return pay(ctx, words[0], json.Number(words[1]), words[2], words[3])
}

func main() {
	code, err := run()
	if err != nil {
		fmt.Fprintln(os.Stderr, backoff.LastError(err))
	}
	os.Exit(code)
}
