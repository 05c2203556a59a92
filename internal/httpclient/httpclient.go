// Package httpclient has the transport for requests to providers and merchants.
package httpclient

import "net/http"

// Transport is like http.DefaultTransport, but keeps enough idle connections for peak traffic. With the default of two
// per host, most concurrent requests would need a new TLS handshake.
var Transport http.RoundTripper = func() *http.Transport {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConns, transport.MaxIdleConnsPerHost = 2048, 512
	return transport
}()
