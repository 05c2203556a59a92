package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
	"uuid"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/demoenv"
)

// harness is a client of an HTTP server.
type harness struct{ client apiclient.Client }

func newHarness(address string) *harness {
	return &harness{apiclient.Client{
		URL: "http://" + address, APIKey: apiKey, Header: apiclient.JSON,
		HTTP: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2048}, Timeout: time.Minute},
	}}
}

// postNew returns a call that posts a new order and expects 201. The order ID is also the idempotency key.
func (h *harness) postNew(path string, encode func(orderID string, amount int) []byte) load.Call {
	return func(ctx context.Context, _ int, _ int64) error {
		key := uuid.New().String()
		got, err := h.post(ctx, path, key, encode(key, 1000))
		return got.expect(err, http.StatusCreated, "", nil)
	}
}

func body(orderID string, amount int) []byte {
	return fmt.Appendf(nil, `{"order_id":%q,"provider":"instant","amount":%d,"currency":"CNY","subject":"Tea"}`, orderID, amount)
}

// answer is an HTTP response whose body has been read completely.
type answer struct {
	status     int
	replayed   string
	retryAfter string
	body       []byte
}

// isBusy reports whether the server started nothing, because it was overloaded or could not get a lock in time.
func (a answer) isBusy() bool {
	return a.status == http.StatusServiceUnavailable && a.retryAfter != "" ||
		a.status == http.StatusConflict && bytes.Contains(a.body, []byte(`"order_busy"`))
}

// expect returns an error unless the response has the given status, replay header and body. A nil body is not compared.
func (a answer) expect(err error, status int, replayed string, body []byte) error {
	switch {
	case err != nil:
		return err
	case a.status != status:
		return fmt.Errorf("answered %d, not %d: %s", a.status, status, a.body)
	case a.replayed != replayed:
		return fmt.Errorf("the answer's Idempotency-Replayed is %q, not %q", a.replayed, replayed)
	case body != nil && !bytes.Equal(a.body, body):
		return errors.New("the replay has other bytes than the first answer")
	}
	return nil
}

// busyRetries is how many times a call is retried after the server rejects it as overloaded. A stalled machine then
// shows up as latency, and does not end the run.
const busyRetries = 20

func (h *harness) post(ctx context.Context, path, key string, body []byte) (answer, error) {
	patient := *h
	patient.client.Retry = apiclient.Retry{Times: busyRetries, Pause: time.Second, While: func(got apiclient.Response) bool {
		return got.Status == http.StatusServiceUnavailable && got.Header.Get("Retry-After") != ""
	}}
	return patient.postOnce(ctx, path, key, body)
}

func (h *harness) postOnce(ctx context.Context, path, key string, body []byte) (answer, error) {
	got := h.client.Post(ctx, path, key, string(body))
	return answer{got.Status, got.Header.Get("Idempotency-Replayed"), got.Header.Get("Retry-After"), []byte(got.Body)}, got.Err
}

var listen = demoenv.Serve
