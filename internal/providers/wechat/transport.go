package wechat

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
)

// redirected returns a client that sends every request to the given address. This is needed because the SDK's host
// cannot be configured. If the address is empty, it returns the base client unchanged.
func redirected(base *http.Client, address string) (*http.Client, error) {
	if address == "" {
		return base, nil
	}
	to, err := url.Parse(address)
	if err != nil || to.Host == "" || (to.Scheme != "http" && to.Scheme != "https") || to.RawQuery != "" {
		return nil, errors.New("wechat: the base URL is not an address such as https://api2.mch.weixin.qq.com")
	}
	if to.Path == "" {
		to.Path = "/" // JoinPath would turn an empty path into a relative one
	}
	client := *cmp.Or(base, http.DefaultClient)
	client.Transport = redirector{to: to, next: cmp.Or(client.Transport, http.DefaultTransport)}
	return &client, nil
}

type redirector struct {
	to   *url.URL
	next http.RoundTripper
}

// RoundTrip redirects a copy of the request, because a RoundTripper must not modify the original.
func (r redirector) RoundTrip(request *http.Request) (*http.Response, error) {
	sent := request.Clone(request.Context())
	sent.URL, sent.Host = r.to.JoinPath(request.URL.EscapedPath()), r.to.Host //nolint:gosec // already escaped
	sent.URL.RawQuery = request.URL.RawQuery
	return r.next.RoundTrip(sent)
}
