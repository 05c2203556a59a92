package pspsim_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// A Kubernetes secret that was made with echo ends in a line break.
func TestSettingsWithALineBreakChargeAndVerifyWebhooks(t *testing.T) {
	t.Parallel()
	routes := http.NewServeMux()
	shop := httptest.NewServer(routes)
	t.Cleanup(shop.Close)
	_, server := psptest.Simulate(t, pspsim.Options{Buyer: pspsim.BuyerAtOnce, NotifyURL: shop.URL})
	settings := psptest.Keys(t).Environment(server.URL, shop.URL)
	for name := range settings {
		settings[name] += "\r\n"
	}
	all, err := providers.Configured(func(name string) string { return settings[name] }, server.Client())
	require.NoError(t, err)
	methods := map[string]string{"alipay": "precreate", "wechat": "native", "stripe": "element", "2c2p": "CC"}
	require.Len(t, all, len(methods))
	for _, provider := range all {
		name, verified := provider.Name(), make(chan error, 1)
		var first sync.Once
		routes.HandleFunc("/webhooks/"+name, func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			_, err := provider.ParseNotification(r.Context(), r.Header, body)
			first.Do(func() { verified <- err })
		})
		result := provider.Charge(t.Context(), newChargeRequest(name, methods[name], nil))
		require.Equal(t, psp.Pending, result.Verdict, "%s: %+v", name, result)
		select {
		case err := <-verified:
			require.NoError(t, err, name)
		case <-time.After(time.Minute):
			require.Fail(t, "no webhook", name)
		}
	}
}
