package wechat

import (
	"cmp"
	"errors"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"github.com/wechatpay-apiv3/wechatpay-go/core/consts"

	"github.com/payonce/payonce/internal/httpclient"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// backupPeriod is how long requests go to the backup domain first after the primary domain has failed.
	backupPeriod = time.Minute
	// silenceLimit is how long a domain may drop packets before the other one is tried.
	silenceLimit = 2 * time.Second
)

// backupURL returns the backup address, or "" if there is none. Config.BackupURL defaults to WeChat Pay's backup
// domain, unless BaseURL points to a proxy or a test server. Requests meant for such a server must not end up at
// WeChat Pay.
func (c Config) backupURL() string {
	if c.BaseURL == "" || strings.TrimSuffix(c.BaseURL, "/") == consts.WechatPayAPIServer {
		return cmp.Or(c.BackupURL, consts.WechatPayAPIServerBackup)
	}
	return c.BackupURL
}

// newHTTPClient builds the client for API calls.
func (c Config) newHTTPClient() (*http.Client, error) {
	primary, err := redirected(c.Client, c.BaseURL)
	if err != nil {
		return nil, err
	}
	client := psp.NewClient(primary)
	if c.backupURL() == "" {
		return client, nil
	}
	backup, err := redirected(c.Client, c.backupURL())
	if err != nil {
		return nil, errors.New("wechat: the backup URL is not an address such as " + consts.WechatPayAPIServerBackup)
	}
	client.Transport = &failover{primary: client.Transport, backup: psp.NewClient(backup).Transport}
	return client, nil
}

// failover switches between WeChat Pay's two domains (page 4012075113). It retries a failed request on the other
// domain only if the request was never sent or moves no money.
//
// A request that may have moved money is not retried, because the first try might succeed and the retry be rejected.
// The caller would then take a success for a failure. After such a request fails, only later requests switch domains.
type failover struct {
	primary, backup http.RoundTripper
	primaryFailedAt atomic.Pointer[time.Time]
}

// RoundTrip implements http.RoundTripper.
func (f *failover) RoundTrip(request *http.Request) (*http.Response, error) {
	failedAt := f.primaryFailedAt.Load()
	useBackup := failedAt != nil && time.Since(*failedAt) < backupPeriod
	response, err := f.send(failFast(request), useBackup)
	unsent := errors.Is(err, psp.ErrUnsent)
	if err == nil || request.Context().Err() != nil || !unsent && movesMoney(request) {
		return response, err
	}
	repeat := request.Clone(request.Context())
	if request.Body != nil {
		if request.GetBody == nil {
			return nil, err
		}
		body, errBody := request.GetBody()
		if errBody != nil {
			return nil, errors.Join(err, errBody)
		}
		repeat.Body = body
	}
	response, errRepeat := f.send(repeat, !useBackup)
	if errRepeat != nil && !unsent {
		return nil, err // the retry may be unsent, but the first attempt was sent
	}
	return response, errRepeat
}

// failFast makes a request fail quickly if its domain drops packets, on a new connection as well as on an open one.
// The request still waits for a server that has received it and is merely slow.
func failFast(request *http.Request) *http.Request {
	return request.WithContext(httptrace.WithClientTrace(psp.WithConnectTimeout(request.Context(), silenceLimit), &httptrace.ClientTrace{
		GotConn: func(info httptrace.GotConnInfo) { httpclient.SetAckTimeout(info.Conn, silenceLimit) },
	}))
}

// movesMoney reports whether a request can move money. It is false for queries. It is also false for creating or
// closing an order that the buyer has yet to pay: WeChat Pay de-duplicates both calls, so they are safe to retry.
func movesMoney(request *http.Request) bool {
	path := request.URL.Path
	return request.Method != http.MethodGet &&
		(!strings.HasPrefix(path, "/v3/pay/transactions/") || path == codePayPath || strings.HasSuffix(path, reverseSuffix))
}

func (f *failover) send(request *http.Request, useBackup bool) (*http.Response, error) {
	now := time.Now()
	transport, onFailure := f.primary, &now
	if useBackup {
		transport, onFailure = f.backup, nil
	}
	response, err := transport.RoundTrip(request)
	if err != nil || response.StatusCode >= http.StatusInternalServerError {
		f.primaryFailedAt.Store(onFailure)
	}
	return response, err
}
