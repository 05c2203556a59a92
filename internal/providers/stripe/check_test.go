package stripe_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/stripe"
	"github.com/payonce/payonce/internal/pspsim"
)

func TestCheck(t *testing.T) {
	t.Parallel()
	provider, simulator, server := setup(t, func(_ *stripe.Config, o *pspsim.Options) { o.NotifyURL = "https://pay.example" })
	require.Empty(t, provider.Check(t.Context()))
	require.Empty(t, simulator.Ledger())
	require.Equal(t, 2, simulator.Requests()["stripe/close"], "nothing is left open")
	server.Close()
	require.Equal(t, psp.TroubleUnreachable, provider.Check(t.Context())[0].Kind)
	wrong, _, _ := setup(t, func(c *stripe.Config, _ *pspsim.Options) { c.SecretKey = "sk_test_another" })
	require.Equal(t, psp.TroubleKey, wrong.Check(t.Context())[0].Kind)
	alone, _, _ := setup(t, nil)
	require.Contains(t, alone.Check(t.Context())[0].What, "no webhook endpoint")

	const endpoints = "GET /v1/webhook_endpoints"
	endpoint := func(version, events string) told {
		return list(`{"id":"we_1","object":"webhook_endpoint","status":"enabled","url":"https://pay.example/webhooks/stripe",
			"api_version":"` + version + `","enabled_events":[` + events + `]}`)
	}
	for name, test := range map[string]struct {
		events, endpoints told
		kinds             []psp.TroubleKind
	}{
		"restricted key":        {list(), problem(http.StatusForbidden, "invalid_request_error", ""), nil},
		"events are missing":    {list(), endpoint("2025-08-27.basil", `"payment_intent.succeeded"`), []psp.TroubleKind{psp.TroubleWebhook}},
		"an old endpoint":       {list(), endpoint("2022-11-15", `"*"`), []psp.TroubleKind{psp.TroubleWebhook}},
		"the account's own":     {list(), endpoint("", `"*"`), nil},
		"a failure of Stripe's": {problem(http.StatusInternalServerError, "api_error", ""), endpoint("", `"*"`), []psp.TroubleKind{psp.TroubleOther}},
	} {
		s := newServer(t, map[string][]told{"GET /v1/events": {test.events}, endpoints: {test.endpoints}})
		var kinds []psp.TroubleKind
		for _, trouble := range withLists(t, s).Check(t.Context()) {
			kinds = append(kinds, trouble.Kind)
		}
		require.Equal(t, test.kinds, kinds, name)
	}
}

// withLists returns an adapter that calls the simulator, but gets its events and webhook endpoints from
// s.
func withLists(t *testing.T, s *server) *stripe.Provider {
	t.Helper()
	provider, _, _ := setup(t, func(c *stripe.Config, _ *pspsim.Options) { c.Client = &http.Client{Transport: divertLists{s.address}} })
	return provider
}

// divertLists sends the requests for events and webhook endpoints to another server than the simulator.
type divertLists struct{ address string }

func (d divertLists) RoundTrip(r *http.Request) (*http.Response, error) {
	if path := strings.TrimPrefix(r.URL.Path, "/stripe"); path == "/v1/events" || path == "/v1/webhook_endpoints" {
		r = r.Clone(r.Context())
		r.URL.Host, r.URL.Path = strings.TrimPrefix(d.address, "http://"), path
	}
	return http.DefaultTransport.RoundTrip(r)
}
