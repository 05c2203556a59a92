package webhooks_test

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/smartwalle/alipay/v3"
	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v85/webhook"
	"github.com/wechatpay-apiv3/wechatpay-go/core/auth/verifiers"
	"github.com/wechatpay-apiv3/wechatpay-go/core/notify"
	"github.com/wechatpay-apiv3/wechatpay-go/utils"

	"github.com/payonce/payonce/examples/sql/webhooks"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

var keyTimes = []string{"locked_at", "lease_until", "created_at", "completed_at", "expires_at"}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestForgedDeliveryThenTheRealOne(t *testing.T) {
	t.Parallel()
	const apiV3Key = "0123456789abcdef0123456789abcdef"
	encode := base64.StdEncoding.EncodeToString
	genuine, forger := must(rsa.GenerateKey(rand.Reader, 2048)), must(rsa.GenerateKey(rand.Reader, 2048))
	client := must(alipay.New("app", encode(x509.MarshalPKCS1PrivateKey(forger)), true))
	require.NoError(t, client.LoadAliPayPublicKey(encode(must(x509.MarshalPKIXPublicKey(&genuine.PublicKey)))))
	handler := must(notify.NewRSANotifyHandler(apiV3Key, verifiers.NewSHA256WithRSAPubkeyVerifier("PUB_KEY_ID_1", genuine.PublicKey)))
	pool := pgtest.New(t).Pool(t)
	must(pool.Exec(t.Context(), "CREATE TABLE public.credits (order_id text)"))

	for order, test := range map[string]struct {
		provider                webhooks.Provider
		other, paid, again, ack string
		sign                    func(event string, key *rsa.PrivateKey) (string, http.Header)
	}{
		"A": {webhooks.Alipay(client, "app"), "WAIT_BUYER_PAY", "TRADE_SUCCESS", "TRADE_FINISHED", "success",
			func(event string, key *rsa.PrivateKey) (string, http.Header) {
				form := "app_id=app&notify_id=" + rand.Text() + "&out_trade_no=A&trade_no=1&trade_status=" + event
				return form + "&sign_type=RSA2&sign=" + url.QueryEscape(must(utils.SignSHA256WithRSA(form, key))),
					http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
			}},
		"W": {webhooks.WeChat(handler, "mch"), "REFUND.SUCCESS", "TRANSACTION.SUCCESS", "TRANSACTION.SUCCESS", `{"code":"SUCCESS"}`,
			func(event string, key *rsa.PrivateKey) (string, http.Header) {
				gcm, now := must(cipher.NewGCM(must(aes.NewCipher([]byte(apiV3Key))))), fmt.Sprint(time.Now().Unix())
				nonce := rand.Text()[:gcm.NonceSize()]
				body := fmt.Sprintf(`{"id":%q,"event_type":%q,"resource":{"algorithm":"AEAD_AES_256_GCM","nonce":%q,"ciphertext":%q}}`, rand.Text(), event,
					nonce, encode(gcm.Seal(nil, []byte(nonce), []byte(`{"mchid":"mch","transaction_id":"1","out_trade_no":"W"}`), nil)))
				return body, http.Header{
					"Wechatpay-Serial": {"PUB_KEY_ID_1"}, "Wechatpay-Timestamp": {now}, "Wechatpay-Nonce": {nonce},
					"Wechatpay-Signature": {must(utils.SignSHA256WithRSA(now+"\n"+nonce+"\n"+body+"\n", key))},
				}
			}},
		"S": {webhooks.Stripe(genuine.D.String()), "payment_intent.created", "payment_intent.succeeded", "payment_intent.succeeded", "",
			func(event string, key *rsa.PrivateKey) (string, http.Header) {
				body := fmt.Sprintf(`{"id":%q,"object":"event","type":%q,"data":{"object":{"id":"pi_1","metadata":{"order_id":"S"}}}}`, rand.Text(), event)
				signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{Payload: []byte(body), Secret: key.D.String()})
				return body, http.Header{"Stripe-Signature": {signed.Header}}
			}},
	} {
		deliver := func(event string, key *rsa.PrivateKey, status, credits int) {
			t.Helper()
			body, header := test.sign(event, key)
			request, response := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(body)), httptest.NewRecorder()
			request.Header = header
			webhooks.Receive(pool, test.provider).ServeHTTP(response, request)
			require.Equal(t, status, response.Code, event)
			require.Equal(t, status == http.StatusOK, response.Body.String() == test.ack, event)
			require.EqualValues(t, credits, must(pool.Exec(t.Context(), "SELECT FROM public.credits WHERE order_id = $1", order)).RowsAffected(), event)
		}
		deliver(test.paid, forger, 400, 0)
		deliver(test.other, genuine, 200, 0)
		must(pool.Exec(t.Context(), "ALTER TABLE public.credits ADD CONSTRAINT broken CHECK (false) NOT VALID"))
		deliver(test.paid, genuine, 500, 0)
		must(pool.Exec(t.Context(), "ALTER TABLE public.credits DROP CONSTRAINT broken"))
		deliver(test.paid, genuine, 200, 1)
		deliver(test.again, genuine, 200, 1)

		must(pool.Exec(t.Context(), "UPDATE guard.idempotency_keys SET "+pgtest.Backdate("400 days", keyTimes...)))
		require.EqualValues(t, 1, must(pool.Exec(t.Context(),
			"SELECT FROM guard.idempotency_keys WHERE expires_at > now()")).RowsAffected(), "the key has expired")
		deliver(test.again, genuine, 200, 1)
		must(pool.Exec(t.Context(), "DELETE FROM guard.idempotency_keys")) // as after a shorter TTL
		deliver(test.again, genuine, 200, 1)
		must(pool.Exec(t.Context(), "DELETE FROM guard.idempotency_keys"))
	}
}
