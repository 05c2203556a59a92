// Package httpclient has the transport for requests to providers and merchants.
package httpclient

import (
	"net/http"
	"time"
)

// Transport is like http.DefaultTransport, but keeps enough idle connections for peak traffic. With the default of two
// per host, most concurrent requests would need a new TLS handshake.
//
// It also pings a silent HTTP/2 connection, and closes it if no reply comes. All requests to a host share one such
// connection, and their timeouts do not close it. A slow server still replies to pings.
//
// HTTP/1.1 has no pings, so each silent connection in the pool costs one request a timeout. Closing idle connections
// early limits how long that goes on.
var Transport http.RoundTripper = func() *http.Transport {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConns, transport.MaxIdleConnsPerHost = 2048, 512
	transport.IdleConnTimeout = 30 * time.Second
	transport.HTTP2 = &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: 5 * time.Second}
	return transport
}()
