package alipay_test

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/alipay"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// platform is the key with which tests sign as Alipay.
var platform = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// setup makes the adapter and the simulator that it talks to.
func setup(t *testing.T, change func(*alipay.Config, *pspsim.Options)) (*alipay.Provider, *pspsim.Simulator, *httptest.Server) {
	t.Helper()
	made := psptest.Keys(t)
	options := pspsim.Options{Keys: made}
	config := alipay.Config{
		AppID: made.AlipayAppID, PrivateKey: made.AlipayMerchantPrivateKey, AlipayPublicKey: made.AlipayPublicKey,
	}
	if change != nil {
		change(&config, &options)
	}
	simulator, server := psptest.Simulate(t, options)
	if config.GatewayURL == "" {
		config.GatewayURL = server.URL + "/alipay/gateway.do"
	}
	provider, err := alipay.New(config)
	require.NoError(t, err)
	return provider, simulator, server
}

// gateway is a fake Alipay that gives fixed responses and records the requests.
type gateway struct {
	provider *alipay.Provider
	mu       sync.Mutex
	asked    []url.Values
}

func (g *gateway) requests() []url.Values {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.asked)
}

// newGateway returns a gateway with fixed responses. nodes maps each API method to the JSON object that the gateway
// signs and returns.
func newGateway(t *testing.T, nodes map[string]string) *gateway {
	t.Helper()
	answers := map[string]string{}
	for method, node := range nodes {
		answers[method] = fmt.Sprintf(`{"%s_response":%s,"sign":"%s"}`, strings.ReplaceAll(method, ".", "_"), node, signed(t, node))
	}
	return newRawGateway(t, func(method string) string { return answers[method] })
}

func newRawGateway(t *testing.T, answer func(method string) string) *gateway {
	t.Helper()
	g := &gateway{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = r.ParseForm()
		g.mu.Lock()
		g.asked = append(g.asked, r.Form)
		g.mu.Unlock()
		_, _ = io.WriteString(w, answer(r.Form.Get("method")))
	}))
	t.Cleanup(server.Close)
	g.provider = newForPlatform(t, server.URL, "")
	return g
}

// newForPlatform creates an adapter that accepts the tests' platform key as Alipay's key.
func newForPlatform(t *testing.T, address, sellerID string) *alipay.Provider {
	t.Helper()
	made := psptest.Keys(t)
	key, err := platform()
	require.NoError(t, err)
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	require.NoError(t, err)
	provider, err := alipay.New(alipay.Config{
		AppID: made.AlipayAppID, PrivateKey: made.AlipayMerchantPrivateKey, SellerID: sellerID, GatewayURL: address,
		NotifyURL:       "https://shop.example/notify",
		AlipayPublicKey: string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public})),
	})
	require.NoError(t, err)
	return provider
}

// signed returns the RSA2 signature of text, made with the tests' platform key.
func signed(t *testing.T, text string) string {
	t.Helper()
	key, err := platform()
	require.NoError(t, err)
	digest := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(rand.Reader, key, crypto.SHA256, digest[:])
	require.NoError(t, err)
	return base64.StdEncoding.EncodeToString(signature)
}

func cny(fen int64) money.Money { return money.Money{Amount: fen, Currency: "CNY"} }

// order returns a charge request that has a buyer_id, so that Alipay creates the trade immediately instead of waiting
// for a scan.
func order(id string, fen int64) psp.ChargeRequest {
	return psp.ChargeRequest{
		Number: id, Money: cny(fen), Subject: "Tea", Fields: map[string]string{"buyer_id": "2088102146225135"},
	}
}

// anybody is a request that names no buyer and no method.
func anybody(id string, fen int64) psp.ChargeRequest {
	return psp.ChargeRequest{Number: id, Money: cny(fen), Subject: "Tea"}
}

func trade(id string, fen int64) psp.Trade {
	return psp.Trade{Number: id, Money: cny(fen)}
}

func refundOf(id string, fen int64) psp.RefundRequest {
	return psp.RefundRequest{Trade: trade("order-1", 1000), RefundID: id, Money: cny(fen), Reason: "returned"}
}
