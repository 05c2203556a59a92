package wechat_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/wechat"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

func certificates(t *testing.T, publicKeyPercent int) *pspsim.WeChatCertificates {
	t.Helper()
	made, err := pspsim.NewWeChatCertificates(publicKeyPercent)
	require.NoError(t, err)
	return made
}

func certificatesOnly(c *wechat.Config) {
	c.PublicKey, c.PublicKeyID, c.CertificatesOnly = "", "", true
}

// notified parses the simulator's next webhook with an adapter.
func notified(t *testing.T, provider *wechat.Provider, received chan delivery) (psp.Notification, string) {
	t.Helper()
	told := <-received
	n, err := provider.ParseNotification(t.Context(), told.header, told.body)
	require.NoError(t, err)
	return n, told.header.Get("Wechatpay-Serial")
}

// A merchant without a WeChat Pay public key verifies with the platform certificates, also
// after they are renewed.
func TestCertificatesOnly(t *testing.T) {
	t.Parallel()
	address, received := inbox(t)
	files := certificates(t, 0)
	provider, simulator, _ := setup(t, func(c *wechat.Config, o *pspsim.Options) {
		certificatesOnly(c)
		c.NotifyURL, o.Quiet, o.WeChatCertificates = address+"/webhooks/wechat", false, files
	})
	require.Equal(t, psp.Pending, provider.Charge(t.Context(), order("order-1", 1000)).Verdict)
	paid, first := notified(t, provider, received)
	require.Equal(t, psp.EventPaid, paid.Event)
	require.Len(t, first, 40)
	require.Equal(t, psp.Succeeded, provider.Query(t.Context(), trade("order-1", 1000)).Verdict)
	require.Equal(t, psp.NotFound, provider.Query(t.Context(), trade("order-2", 1000)).Verdict, "a refusal is verified too")
	require.Equal(t, 1, simulator.Requests()["wechat/certificates"])

	require.NoError(t, files.Renew())
	require.Equal(t, psp.Succeeded, provider.Query(t.Context(), trade("order-1", 1000)).Verdict, "answers keep to the one that we name")
}

// While a merchant migrates from certificates to the public key, each webhook may need either of them to verify it
// (page 4012154180).
func TestChangeOver(t *testing.T) {
	t.Parallel()
	address, received := inbox(t)
	provider, simulator, sim := setup(t, func(c *wechat.Config, o *pspsim.Options) {
		c.NotifyURL, o.Quiet, o.WeChatCertificates = address+"/webhooks/wechat", false, certificates(t, 50)
	})
	provider.Charge(t.Context(), order("order-1", 1000))
	notified(t, provider, received)
	seen := map[string]int{}
	for range 5 {
		psptest.Control(t, sim.URL+"/notify", `{"provider":"wechat","out_trade_no":"order-1","event":"paid","times":8}`, nil)
		for range 8 {
			n, serial := notified(t, provider, received)
			require.Equal(t, psp.EventPaid, n.Event)
			if !strings.HasPrefix(serial, "PUB_KEY_ID_") {
				serial = "certificate"
			}
			seen[serial[:3]]++
		}
	}
	require.Positive(t, seen["PUB"])
	require.Positive(t, seen["cer"])
	require.Equal(t, 1, simulator.Requests()["wechat/certificates"])
}

// Without a certificate no response can be verified, so no request that moves money is sent.
func TestNoCertificates(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, func(c *wechat.Config, _ *pspsim.Options) { certificatesOnly(c) })
	charged := provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.Transient, charged.Verdict, "%+v", charged)
	require.ErrorContains(t, charged.Err, "RESOURCE_NOT_EXISTS")
	require.Equal(t, psp.Transient, provider.Refund(t.Context(), refundOf("r1", 1)).Verdict)
	require.Equal(t, map[string]int{"wechat/certificates": 1}, simulator.Requests())
}

// Several webhooks that name unknown certificates cause only one download. Otherwise anybody could force downloads by
// sending such webhooks.
func TestForgedSerialsAreNotAllLookedFor(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	for _, serial := range []string{strings.Repeat("A", 40), strings.Repeat("B", 40), "PUB_KEY_ID_0000000000000000000000000000"} {
		header := signedHeader(t, "{}", time.Now())
		header.Set("Wechatpay-Serial", serial)
		_, err := provider.ParseNotification(t.Context(), header, []byte("{}"))
		require.Error(t, err)
	}
	require.Equal(t, 1, simulator.Requests()["wechat/certificates"])
}

// A merchant can have several WeChat applications, such as an official account and a mini program. A charge can choose
// among the configured ones, because a buyer's openid is valid in only one application.
func TestApplications(t *testing.T) {
	t.Parallel()
	address, received := inbox(t)
	provider, _, _ := setup(t, func(c *wechat.Config, o *pspsim.Options) {
		c.AppID += ", " + pspsim.WeChatMiniProgram
		c.NotifyURL, o.Quiet = address+"/webhooks/wechat", false
	})
	for number, appID := range map[string]string{"order-1": "", "order-2": pspsim.WeChatMiniProgram} {
		request := order(number, 1000)
		request.Method, request.Fields = "jsapi", map[string]string{"openid": "o1", "appid": appID}
		require.NoError(t, provider.Validate(request))
		charged := provider.Charge(t.Context(), request)
		require.Equal(t, psp.Pending, charged.Verdict, "%+v", charged)
		if appID == "" {
			appID = psptest.Keys(t).WeChatAppID
		}
		require.Equal(t, appID, charged.Next["appId"])
		paid, _ := notified(t, provider, received)
		require.Equal(t, number, paid.Number)
	}
	request := order("order-3", 1000)
	request.Fields = map[string]string{"appid": "wx0000000000000009"}
	require.ErrorContains(t, provider.Validate(request), "appid is not one of")
}

// The order at WeChat Pay expires together with payonce's order, or at the request's time_expire if that is earlier.
// The expiry is sent in +08:00 whatever the time zone of ExpiresAt, because a resent order must have identical
// parameters.
func TestTimeExpire(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string]told{"POST /v3/pay/transactions/native": {status: http.StatusOK, body: `{"code_url":"weixin://1"}`}})
	ends := time.Date(2126, 1, 2, 7, 4, 5, 0, time.UTC)
	for _, test := range []struct {
		ends        time.Time
		asked, want string
	}{
		{ends, "", "2126-01-02T15:04:05+08:00"},
		{ends.Local(), "", "2126-01-02T15:04:05+08:00"},
		{ends, "2126-01-02T15:00:00+08:00", "2126-01-02T15:00:00+08:00"},
		{ends, "2126-01-03T15:00:00+08:00", "2126-01-02T15:04:05+08:00"},
		{time.Time{}, "2126-01-03T15:00:00+08:00", "2126-01-03T15:00:00+08:00"},
		{time.Time{}, "", ""},
	} {
		request := order("order-1", 1000)
		request.ExpiresAt, request.Fields = test.ends, map[string]string{"time_expire": test.asked}
		charged := s.provider.Charge(t.Context(), request)
		require.Equal(t, psp.Pending, charged.Verdict)
		require.WithinDuration(t, time.Now().Add(2*time.Hour), charged.PayableUntil, time.Minute, "a code's life")
		requests := s.requests()
		var sent struct {
			TimeExpire string `json:"time_expire"`
		}
		require.NoError(t, json.Unmarshal([]byte(requests[len(requests)-1].body), &sent))
		require.Equal(t, test.want, sent.TimeExpire)
	}
}

// The buyer's code or link expires, and the result says when.
func TestPayableUntil(t *testing.T) {
	t.Parallel()
	provider, _, _ := setup(t, func(_ *wechat.Config, o *pspsim.Options) { o.Buyer = pspsim.BuyerWaits })
	for method, life := range map[string]time.Duration{"native": 2 * time.Hour, "app": 2 * time.Hour, "h5": 5 * time.Minute} {
		request := order("order-"+method, 1000)
		if request.Method = method; method == "h5" {
			request.Fields = map[string]string{"payer_client_ip": "::1", "h5_type": "Wap"}
		}
		require.WithinDuration(t, time.Now().Add(life), provider.Charge(t.Context(), request).PayableUntil, time.Minute)
		request.Number += "-soon"
		request.ExpiresAt = time.Now().Add(3 * time.Minute).Truncate(time.Second)
		require.True(t, request.ExpiresAt.Equal(provider.Charge(t.Context(), request).PayableUntil))
	}
}
