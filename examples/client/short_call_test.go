//go:build slow

package client_test

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/tier"
)

// The call with which docs/client.md opens reports the true result after each fault, and moves money at most once.
func TestShortCallSurvivesFaults(t *testing.T) {
	t.Parallel()
	charge := func(fault string, times, delay int) []pspsim.Fault {
		return []pspsim.Fault{{Op: "charge", Fault: fault, Times: times, DelayMS: delay}}
	}
	failedQueries := pspsim.Fault{Op: "query", Fault: "error_before", Times: 2}
	for name, fault := range map[string]struct {
		front    []action
		provider []pspsim.Fault
	}{
		"the response is lost":            {front: []action{cut}},
		"the response is truncated":       {front: []action{truncate}},
		"the request is lost":             {front: []action{drop}},
		"the response is too late":        {front: []action{withhold}},
		"a 409 while the first try runs":  {[]action{cutAtWork}, charge("delay", 1, 2500)},
		"a gateway's 502 after the money": {front: []action{replace(answer(502))}},
		"a gateway's 503":                 {front: []action{answer(503)}},
		"a gateway's 408":                 {front: []action{answer(408)}},
		"a gateway's 429":                 {front: []action{answer(429, "Retry-After", "1")}},
		"the provider fails before":       {provider: charge("error_before", 2, 0)},
		"the provider fails after":        {provider: charge("error_after", 1, 0)},
		"the provider's response is lost": {provider: charge("drop_after", 1, 0)},
		"nobody knows for a while":        {provider: append(charge("drop_after", 1, 0), failedQueries)},
		"declined":                        {provider: charge("decline", 1, 0)},
	} {
		if !tier.Includes(name != "the response is too late") { // That case waits for the printed timeout.
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serve(t, pspsim.Options{Quiet: true}, fault.front...)
			s.arm(fault.provider...)
			printed := s.runPython(s.readShortCall())
			require.GreaterOrEqual(t, len(s.sent()), 1+len(fault.front))
			if name == "declined" {
				require.Regexp(t, `^402 .*"charge_declined"`, printed)
				require.Len(t, s.sent(), 1)
				s.charged(0)
				return
			}
			require.Regexp(t, `^201 \{"charge_id":"ch_`, printed)
			s.charged(1)
		})
	}
}

func TestShortCallReturnsOutOfStockAtOnce(t *testing.T) {
	t.Parallel()
	s := serve(t, pspsim.Options{})
	order := `{"order_id":"order-42","amount":1000,"currency":"CNY","items":[{"sku":"teapot","quantity":1}]}`
	api := apiclient.Client{URL: s.api, APIKey: apiKey, HTTP: http.DefaultClient}
	created := api.Post(t.Context(), "/v1/orders", "create", order)
	require.Equal(t, http.StatusCreated, created.Status, created)

	require.Regexp(t, `^409 .*"out_of_stock"`, s.runPython(s.readShortCall()))
	require.Len(t, s.sent(), 1)
	s.charged(0)
}

// readShortCall returns the guide's first code block, with this server's address and API key.
func (s *server) readShortCall() string {
	call := regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindStringSubmatch(read(s.t, "docs/client.md"))
	require.Equal(s.t, "python", call[1])
	return strings.NewReplacer("http://127.0.0.1:8080", s.url, "sk_dev_payonce", apiKey).Replace(call[2])
}

func (s *server) runPython(code string) string {
	printed, err := process.Run(s.t.Context(), "", runPython(s.t, "-c", code)...)
	require.NoError(s.t, err)
	return printed
}

// drop cuts the connection without forwarding the request.
func drop(*server, http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

// replace lets payonce finish, and then responds in its place.
func replace(respond action) action {
	return func(s *server, w http.ResponseWriter, r *http.Request) {
		pass(s, httptest.NewRecorder(), r)
		respond(s, w, r)
	}
}

// withhold lets payonce finish, and sends nothing until the client gives up.
func withhold(s *server, _ http.ResponseWriter, r *http.Request) {
	pass(s, httptest.NewRecorder(), r)
	<-r.Context().Done()
}
