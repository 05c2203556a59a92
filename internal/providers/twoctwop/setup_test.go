package twoctwop_test

import (
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/twoctwop"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

func configOf(made *pspsim.Keys, address string) twoctwop.Config {
	return twoctwop.Config{
		MerchantID: made.TwoCTwoPMerchantID, SecretKey: made.TwoCTwoPSecretKey, TimeZone: "+08:00",
		PrivateKey: made.TwoCTwoPMerchantPrivateKey, PublicKey: made.TwoCTwoPPublicKey,
		BaseURL: address + "/2c2p", MaintenanceURL: address + "/2c2p/PaymentAction/2.0/action",
	}
}

// setup makes the adapter and the simulator that it talks to.
func setup(t *testing.T, change func(*twoctwop.Config, *pspsim.Options)) (*twoctwop.Provider, *pspsim.Simulator, *httptest.Server) {
	t.Helper()
	made := psptest.Keys(t)
	options := pspsim.Options{Keys: made}
	server := httptest.NewUnstartedServer(nil)
	config := configOf(made, "http://"+server.Listener.Addr().String())
	if change != nil {
		change(&config, &options)
	}
	simulator := pspsim.New(options)
	server.Config.Handler = simulator.Handler()
	server.Start()
	t.Cleanup(func() {
		simulator.Close()
		server.Close()
	})
	provider, err := twoctwop.New(config)
	require.NoError(t, err)
	return provider, simulator, server
}

// speaking creates an adapter for a fake 2C2P. The given function returns the response body for the
// requested path.
func speaking(t *testing.T, answer func(path string) string) *twoctwop.Provider {
	t.Helper()
	made := psptest.Keys(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, answer(r.URL.Path))
	}))
	t.Cleanup(server.Close)
	provider, err := twoctwop.New(configOf(made, server.URL))
	require.NoError(t, err)
	return provider
}

// signed returns a 2C2P response or webhook body with the given claims, signed with the merchant's secret key.
func signed(t *testing.T, claims string) string {
	t.Helper()
	made := psptest.Keys(t)
	return enveloped(t, jwt.SigningMethodHS256, claims, []byte(made.TwoCTwoPSecretKey))
}

// claimsOf returns the claims in a request's token.
func claimsOf(t *testing.T, body io.Reader) map[string]any {
	t.Helper()
	var told struct{ Payload string }
	require.NoError(t, json.NewDecoder(body).Decode(&told))
	claims := jwt.MapClaims{}
	_, _, err := jwt.NewParser().ParseUnverified(told.Payload, claims)
	require.NoError(t, err)
	return claims
}

func enveloped(t *testing.T, method jwt.SigningMethod, claims string, key any) string {
	t.Helper()
	var told jwt.MapClaims
	decoder := json.NewDecoder(strings.NewReader(claims))
	decoder.UseNumber()
	require.NoError(t, decoder.Decode(&told), claims)
	token, err := jwt.NewWithClaims(method, told).SignedString(key)
	require.NoError(t, err)
	return `{"payload":"` + token + `"}`
}

func private(t *testing.T, text string) *rsa.PrivateKey {
	t.Helper()
	block, _ := pem.Decode([]byte(text))
	require.NotNil(t, block)
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	require.NoError(t, err)
	return key.(*rsa.PrivateKey)
}

// speakingXML creates an adapter for a fake 2C2P that answers every refund, void and refund query with the XML that
// text returns. The fake signs and encrypts that XML with keys that the adapter accepts.
func speakingXML(t *testing.T, text func() string) *twoctwop.Provider {
	t.Helper()
	return speakingSealed(t, jose.PS256, jose.RSA_OAEP, jose.A256GCM, text)
}

func speakingSealed(
	t *testing.T, sign jose.SignatureAlgorithm, key jose.KeyAlgorithm, content jose.ContentEncryption, text func() string,
) *twoctwop.Provider {
	t.Helper()
	made := psptest.Keys(t)
	other := psptest.OtherKeys(t)
	theirs := private(t, other.TwoCTwoPMerchantPrivateKey)
	encrypter, err := jose.NewEncrypter(content,
		jose.Recipient{Algorithm: key, Key: &private(t, made.TwoCTwoPMerchantPrivateKey).PublicKey}, nil)
	require.NoError(t, err)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: sign, Key: theirs}, nil)
	require.NoError(t, err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if strings.HasSuffix(r.URL.Path, "/paymentInquiry") {
			_, _ = io.WriteString(w, signed(t, paidClaims))
			return
		}
		inner, _ := encrypter.Encrypt([]byte(text()))
		compact, _ := inner.CompactSerialize()
		outer, _ := signer.Sign([]byte(compact))
		body, _ := outer.CompactSerialize()
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	public, err := x509.MarshalPKIXPublicKey(&theirs.PublicKey)
	require.NoError(t, err)
	config := configOf(made, server.URL)
	config.PublicKey = string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}))
	provider, err := twoctwop.New(config)
	require.NoError(t, err)
	return provider
}

func sgd(cents int64) money.Money { return money.Money{Amount: cents, Currency: "SGD"} }

// ours is the mark of every charge in these tests.
var ours = psp.Mark{ChargeID: "ch_0123456789abcdef0123456789abcdef", OrderID: "order 1"}

func order(id string, cents int64) psp.ChargeRequest {
	return psp.ChargeRequest{Number: id, Mark: ours, Money: sgd(cents), Subject: "Tea"}
}

func trade(id string, cents int64) psp.Trade {
	return psp.Trade{Number: id, Mark: ours, Money: sgd(cents)}
}

func refundOf(id string, cents int64) psp.RefundRequest {
	return psp.RefundRequest{Trade: trade("order1", 1000), RefundID: id, Money: sgd(cents), Reason: "returned"}
}
