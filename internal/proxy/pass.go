package proxy

import (
	"context"
	"net/http"
	"net/http/httputil"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/httpserver"
)

// pass passes a request on without a guard: streams, upgrades and trailers too.
func (p *Proxy) pass(w http.ResponseWriter, r *http.Request) {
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
			ownRequestID(w, response)
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			p.log.WarnContext(r.Context(), "upstream failed", "error", err)
			if sent.surelyNot(r.Context().Err() == nil) {
				httpserver.RetryAfter(w, time.Second)
				httpserver.WriteProblem(w, upstreamUnavailable.Problem())
				return
			}
			httpserver.WriteProblem(w, upstreamBroke.Detail("This request was not guarded: send it again only if doing it twice is harmless."))
		},
	}
	noSniffing(w.Header())
	ctx, cancel := context.WithCancel(sent.watch(r.Context()))
	defer cancel()
	defer context.AfterFunc(p.halted, cancel)() // a stream has no other end
	reverse.ServeHTTP(w, r.WithContext(ctx))
}

// rewrite addresses a request to the upstream.
func (p *Proxy) rewrite(pr *httputil.ProxyRequest) {
	in, out := pr.In, pr.Out
	pr.SetURL(p.upstream)
	out.URL.RawQuery = in.URL.RawQuery // to the byte: nothing was decided by it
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
	passKey(in.Header, out.Header)
}

// dropLookalikes drops what a client named like a header of the proxy's but with
// an underscore: WSGI, Rack and CGI hand both to the service as one.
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

// passKey passes the key on as it came, whatever the client's Connection header
// says. The name goes out in small letters: net/http takes a request with
// Idempotency-Key or X-Idempotency-Key for one that it may itself send again
// when a connection breaks, but looks for these spellings only. An upstream
// does not care, since names of headers have no case.
func passKey(in, out http.Header) {
	for _, name := range []string{keyHeader, "X-Idempotency-Key"} {
		out.Del(name)
		if values, ok := in[name]; ok {
			out[strings.ToLower(name)] = values
		}
	}
}

// ownRequestID answers with the id that the access log has, once.
func ownRequestID(w http.ResponseWriter, response *http.Response) {
	id := httpserver.InfoOf(response.Request.Context()).ID
	w.Header().Del("X-Request-Id")
	response.Header.Set("X-Request-Id", id)
}
