package wechat

import (
	"cmp"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/wechatpay-apiv3/wechatpay-go/core/consts"

	"github.com/payonce/payonce/internal/providers/psp"
)

// backupPeriod is how long requests start at the backup domain after the primary failed.
const backupPeriod = time.Minute

// backupURL is empty if there is no backup. Requests meant for a proxy or a test
// server never go to WeChat Pay's own backup domain by default.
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

// failover switches between WeChat Pay's two domains (page 4012075113). It repeats only
// a request that was never sent: a rejection of any other repeat would hide that the
// first may have been applied. Other failures choose the domain of the next request.
type failover struct {
	primary, backup http.RoundTripper
	primaryFailedAt atomic.Pointer[time.Time]
}

// RoundTrip implements http.RoundTripper.
func (f *failover) RoundTrip(request *http.Request) (*http.Response, error) {
	failedAt := f.primaryFailedAt.Load()
	useBackup := failedAt != nil && time.Since(*failedAt) < backupPeriod
	response, err := f.send(request, useBackup)
	if !errors.Is(err, psp.ErrUnsent) || request.Context().Err() != nil {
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
	return f.send(repeat, !useBackup)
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
