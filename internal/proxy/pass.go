package proxy

import (
	"context"
	"net/http"
	"net/http/httputil"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/httpserver"
)

// forward sends a request to the upstream unguarded. It supports streams, upgrades and trailers.
func (p *Proxy) forward(w http.ResponseWriter, r *http.Request, rule *Rule) {
	var sent sentWatch
	info := httpserver.InfoOf(r.Context())
	info.Outcome, info.Route = "unguarded", "unguarded"
	transport := p.transport
	if isGRPC(r) {
		transport = p.grpc
	}
	reverse := &httputil.ReverseProxy{
		Rewrite:    p.rewrite,
		Transport:  transport,
		ErrorLog:   p.reverseLog,
		BufferPool: &p.buffers,
		ModifyResponse: func(response *http.Response) error {
			keepOwnRequestID(w, response)
			sent.retireAfter(response)
			p.relocateResponse(r, rule, response)
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			p.log.WarnContext(r.Context(), "upstream failed", "error", err)
			if sent.isUnsent(r.Context().Err() == nil) {
				httpserver.RetryAfter(w, time.Second)
				httpserver.WriteProblem(w, upstreamUnavailable.Problem())
				return
			}
			httpserver.WriteProblem(w, upstreamBroke.Detail("This request was not guarded: send it again only if doing it twice is harmless."))
		},
	}
	disableSniffing(w.Header())
	ctx, cancel := context.WithCancel(sent.watch(r.Context()))
	defer cancel()
	defer context.AfterFunc(p.halted, cancel)() // otherwise a stream would never end
	reverse.ServeHTTP(w, r.WithContext(ctx))
}

// rewrite addresses a request to the upstream.
func (p *Proxy) rewrite(pr *httputil.ProxyRequest) {
	in, out := pr.In, pr.Out
	pr.SetURL(p.upstream)
	out.URL.RawQuery = in.URL.RawQuery // byte for byte, because the proxy does not interpret it
	if p.config.PreserveHost {
		out.Host = in.Host
	}
	if p.config.TrustForwarded {
		out.Header["X-Forwarded-For"] = in.Header["X-Forwarded-For"]
	}
	pr.SetXForwarded()
	if p.config.TrustForwarded {
		for _, name := range []string{"X-Forwarded-Host", "X-Forwarded-Proto", "Forwarded"} {
			if values, ok := in.Header[name]; ok {
				out.Header[name] = values
			}
		}
	}
	out.Header.Set("X-Request-Id", httpserver.InfoOf(in.Context()).ID)
	out.Header.Del(recoveredHeader)
	out.Header.Del(downstreamHeader)
	dropLookalikes(out.Header)
	forwardKey(in.Header, out.Header)
}

// dropLookalikes removes client headers such as X_Forwarded_For, which spell one of the proxy's headers with
// underscores. WSGI, Rack and CGI treat both spellings as one header, so a client could otherwise forge its value.
func dropLookalikes(header http.Header) {
	for name := range header {
		if !strings.Contains(name, "_") {
			continue
		}
		same := http.CanonicalHeaderKey(strings.ReplaceAll(name, "_", "-"))
		if strings.HasPrefix(same, "Idempotency-") || strings.HasPrefix(same, "X-Forwarded-") {
			delete(header, name)
		}
	}
}

// forwardKey passes the idempotency key to the upstream, even if the Connection header lists it as hop-by-hop.
//
// If a connection breaks, net/http may resend a request that has a header spelled exactly Idempotency-Key or
// X-Idempotency-Key. To prevent that, forwardKey writes the name in lower case, which makes no difference to the
// upstream.
func forwardKey(in, out http.Header) {
	for _, name := range []string{keyHeader, "X-Idempotency-Key"} {
		out.Del(name)
		if values, ok := in[name]; ok {
			out[strings.ToLower(name)] = values
		}
	}
}

// keepOwnRequestID makes the response carry exactly one request ID, the one in the access log.
func keepOwnRequestID(w http.ResponseWriter, response *http.Response) {
	id := httpserver.InfoOf(response.Request.Context()).ID
	w.Header().Del("X-Request-Id")
	response.Header.Set("X-Request-Id", id)
}
