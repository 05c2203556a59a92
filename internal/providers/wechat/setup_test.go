package wechat_test

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/wechat"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// platform is the key with which tests sign as WeChat Pay.
var platform = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

const (
	platformKeyID = "PUB_KEY_ID_0114232134912410000000000000"
	notifyURL     = "https://shop.example/webhooks/wechat"
)

// simulatedConfig returns the configuration of the simulator's merchant.
func simulatedConfig(t *testing.T) wechat.Config {
	t.Helper()
	made := psptest.Keys(t)
	return wechat.Config{
		MchID: made.WeChatMchID, AppID: made.WeChatAppID, APIv3Key: made.WeChatAPIv3Key,
		PrivateKey: made.WeChatMerchantPrivateKey, CertSerial: made.WeChatMerchantSerial,
		PublicKey: made.WeChatPublicKey, PublicKeyID: made.WeChatPublicKeyID, NotifyURL: notifyURL,
	}
}

// setup makes the adapter and the simulator that it talks to. No webhooks are
// sent unless a test enables them.
func setup(t *testing.T, change func(*wechat.Config, *pspsim.Options)) (*wechat.Provider, *pspsim.Simulator, *httptest.Server) {
	t.Helper()
	options := pspsim.Options{Keys: psptest.Keys(t), Quiet: true}
	config := simulatedConfig(t)
	if change != nil {
		change(&config, &options)
	}
	simulator, server := psptest.Simulate(t, options)
	if config.BaseURL == "" {
		config.BaseURL = server.URL + "/wechat"
	}
	provider, err := wechat.New(config)
	require.NoError(t, err)
	return provider, simulator, server
}

// told is a response from the fake WeChat Pay.
type told struct {
	status int
	body   string
	// forge changes the response's headers after it has been signed.
	forge func(http.Header)
}

// asked is a request that the fake WeChat Pay received.
type asked struct {
	method, path string
	host         string
	header       http.Header
	body         string
}

// server is a fake WeChat Pay that gives fixed, signed responses and records
// the requests.
type server struct {
	provider *wechat.Provider
	address  string
	mu       sync.Mutex
	got      []asked
}

func (s *server) requests() []asked {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.got)
}

// newServer returns a server that chooses each response by the request's method
// and path prefix.
func newServer(t *testing.T, answers map[string]told, changes ...func(*wechat.Config)) *server {
	t.Helper()
	s := &server{}
	listening := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		call := asked{method: r.Method, path: r.URL.RequestURI(), host: r.Host, header: r.Header, body: string(body)}
		s.mu.Lock()
		s.got = append(s.got, call)
		s.mu.Unlock()
		for pattern, answer := range answers {
			method, path, _ := strings.Cut(pattern, " ")
			if r.Method == method && strings.HasPrefix(r.URL.Path, path) {
				header := signedHeader(t, answer.body, time.Now())
				if answer.forge != nil {
					answer.forge(header)
				}
				maps.Copy(w.Header(), header)
				w.WriteHeader(answer.status)
				_, _ = io.WriteString(w, answer.body)
				return
			}
		}
		w.WriteHeader(http.StatusTeapot)
	}))
	t.Cleanup(listening.Close)
	s.address = listening.URL
	s.provider = newForPlatform(t, listening.URL, changes...)
	return s
}

// newForPlatform creates an adapter that accepts the tests' platform key as WeChat Pay's key.
func newForPlatform(t *testing.T, address string, changes ...func(*wechat.Config)) *wechat.Provider {
	t.Helper()
	config := simulatedConfig(t)
	config.BaseURL, config.PublicKeyID = address, platformKeyID
	key, err := platform()
	require.NoError(t, err)
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	require.NoError(t, err)
	config.PublicKey = string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}))
	for _, change := range changes {
		change(&config)
	}
	provider, err := wechat.New(config)
	require.NoError(t, err)
	return provider
}

// signedHeader signs a body with the tests' platform key, and returns the signature headers for the given time.
func signedHeader(t *testing.T, body string, at time.Time) http.Header {
	t.Helper()
	key, err := platform()
	require.NoError(t, err)
	timestamp, nonce := strconv.FormatInt(at.Unix(), 10), "d824f2e086d3c1df967785d13fcd22ef"
	digest := sha256.Sum256([]byte(timestamp + "\n" + nonce + "\n" + body + "\n"))
	signature, err := rsa.SignPKCS1v15(rand.Reader, key, crypto.SHA256, digest[:])
	require.NoError(t, err)
	header := http.Header{}
	header.Set("Wechatpay-Timestamp", timestamp)
	header.Set("Wechatpay-Nonce", nonce)
	header.Set("Wechatpay-Signature", base64.StdEncoding.EncodeToString(signature))
	header.Set("Wechatpay-Serial", platformKeyID)
	header.Set("Content-Type", "application/json")
	return header
}

func withoutSignature(header http.Header) {
	for name := range header {
		if strings.HasPrefix(name, "Wechatpay-") {
			header.Del(name)
		}
	}
}

func problem(status int, code string) told {
	return told{status: status, body: `{"code":"` + code + `","message":"told"}`}
}

func cny(fen int64) money.Money { return money.Money{Amount: fen, Currency: "CNY"} }

func order(id string, fen int64) psp.ChargeRequest {
	return psp.ChargeRequest{Number: id, Money: cny(fen), Subject: "Tea"}
}

func trade(id string, fen int64) psp.Trade {
	return psp.Trade{Number: id, Money: cny(fen)}
}

func refundOf(id string, fen int64) psp.RefundRequest {
	return psp.RefundRequest{Trade: trade("order-1", 1000), RefundID: id, Money: cny(fen), Reason: "returned"}
}
