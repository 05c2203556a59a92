//go:build matrix && unix

package matrix_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/payonce/payonce/internal/rig/apiclient"
)

// These are the responses that a buyer tells apart. They are the same for routes and jobs.
const (
	done        = "done"
	inProgress  = "in_progress"
	inDoubt     = "in_doubt"
	unavailable = "unavailable"
	failed      = "error"
	noResponse  = "none"
)

var client = &http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}

// buyer is the client of one cell. It buys one order.
type buyer struct {
	cell
	order, key, path string
	header           http.Header
	// isSoldOut means that the harness has removed the product's stock.
	isSoldOut bool
	// visits counts the charges and look-ups that have reached the provider.
	visits atomic.Int32
	// requests counts the requests that are running in the background.
	requests atomic.Int32
	// proceed lets a held provider call return.
	proceed func()

	mu      sync.Mutex
	began   time.Time
	last    string
	history []string
}

func newBuyer(c cell) *buyer {
	id := rand.Text()
	b := &buyer{cell: c, order: id, key: id, path: c.formatPath(), header: apiclient.JSON.Clone(), began: time.Now()}
	if c.variant.has("+login") {
		b.header.Set("X-Login", "query")
	}
	return b
}

// send makes one request, and returns its response.
func (b *buyer) send(ctx context.Context, to *instance) string {
	body := fmt.Sprintf(`{"order_id":%q,"write_first":%t}`, b.order, b.variant.has("+write-first"))
	summarize := summarize
	if isPage(b.app) {
		body, summarize = fmt.Sprintf(`{"card":%q}`, b.order), b.summarizePage
	} else if b.usesCheckout() {
		body = fmt.Sprintf(`{"order_id":%q,"use_reference":true}`, b.order)
	}
	got := apiclient.Client{URL: to.URL(), Header: b.header, HTTP: client}.Post(ctx, b.path, b.key, body)
	response := summarize(got)
	if response == done && got.Status == http.StatusCreated && !isPage(b.app) && !strings.Contains(got.Body, b.order) {
		response = "wrong_body"
	}
	b.note(fmt.Sprintf("%s (%d)", response, got.Status))
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last = response
	return response
}

func summarize(got apiclient.Response) string {
	var body struct{ Outcome, Value, Result string }
	_ = json.Unmarshal([]byte(got.Body), &body) // other responses leave the fields empty
	checkout := cmp.Or(body.Value, body.Result)
	switch {
	case got.Err != nil:
		return noResponse
	case slices.Contains([]string{"pending", "refunded", "sold_out", "unpaid"}, checkout):
		return checkout
	case got.Status == http.StatusCreated:
		return done
	case got.Status == http.StatusOK:
		return body.Outcome
	case got.Code == "key_in_progress":
		return inProgress
	case got.Code == "outcome_unknown" && got.Status == http.StatusConflict:
		return inDoubt
	case got.Status == http.StatusServiceUnavailable:
		return unavailable
	case got.Status >= http.StatusInternalServerError:
		return failed
	}
	return fmt.Sprint(got.Status)
}

// sendWhile repeats the request every second while it gets one of the given responses.
func (b *buyer) sendWhile(ctx context.Context, to *instance, responses ...string) string {
	for deadline := time.Now().Add(patience); ; {
		got := b.send(ctx, to)
		if !slices.Contains(responses, got) || time.Now().After(deadline) || !apiclient.Sleep(ctx, time.Second) {
			return got
		}
	}
}

// sendUntilRun makes the first attempt. On a busy machine any claim can time out, and its package then cancels it in
// the background. So the guard's refusals are retried, but only until the handler has reached the provider.
func (b *buyer) sendUntilRun(ctx context.Context, to *instance) {
	for range 20 {
		isRefused := slices.Contains([]string{unavailable, inProgress, inDoubt}, b.send(ctx, to))
		if !isRefused || b.visits.Load() > 0 || !apiclient.Sleep(ctx, time.Second) {
			return
		}
	}
}

// retry sends the request every second, until the response is final or the buyer gives up.
func (b *buyer) retry(ctx context.Context, to *instance) {
	const maxSetbacks = 8
	for setbacks, deadline := 0, time.Now().Add(12*lease); setbacks < maxSetbacks && time.Now().Before(deadline); {
		switch got := b.send(ctx, to); {
		case got == failed, got == noResponse, got == inDoubt && b.visits.Load() == 0:
			setbacks++ // A doubt can still end by itself if no handler ran, because the package cancels its claim.
		case got != inProgress && got != unavailable:
			return
		}
		time.Sleep(time.Second)
	}
}

// start runs a request in the background.
func (b *buyer) start(send func()) {
	b.requests.Add(1)
	go func() {
		defer b.requests.Add(-1)
		send()
	}()
}

func (b *buyer) isIdle() bool { return b.requests.Load() == 0 }

func (b *buyer) note(event string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.history = append(b.history, fmt.Sprintf("%.1fs %s", time.Since(b.began).Seconds(), event))
}

func (b *buyer) formatHistory() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Join(b.history, ", ")
}

func (b *buyer) readLastResponse() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return cmp.Or(b.last, noResponse)
}
