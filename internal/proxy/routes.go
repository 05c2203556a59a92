package proxy

import (
	"errors"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/gorilla/mux"

	"github.com/payonce/payonce/internal/httpserver"
)

// matcher returns a function that matches requests against a route's path. For a guarded route it ignores case and
// a trailing slash. Many upstreams ignore them too, so /Pay/ must not bypass the guard of /pay.
func matcher(route *Route) (mux.MatcherFunc, error) {
	pattern, err := pathPattern(route.Path)
	if err != nil {
		return nil, err
	}
	if route.Guard != Off {
		pattern = "(?i)" + strings.TrimSuffix(strings.TrimSuffix(pattern, "$"), "/") + "/?$"
	}
	compiled, err := regexp.Compile(pattern)
	if err != nil {
		return nil, err
	}
	return func(r *http.Request, _ *mux.RouteMatch) bool { return compiled.MatchString(r.URL.Path) }, nil
}

// route serves a request under the rule that applies to it. It refuses CONNECT, and forwards safe methods unguarded.
func (p *Proxy) route(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method == http.MethodConnect:
		httpserver.WriteProblem(w, httpserver.MethodNotAllowed.Problem())
	case isSafeMethod(r.Method):
		p.forward(w, r, &p.config.Defaults)
	case !isUnambiguousPath(r.URL):
		// The upstream may normalize a path such as /open/../pay to a guarded one. So the guard is required,
		// whichever route the path seems to match.
		strict := p.config.Defaults
		strict.Guard = Required
		p.newRuleHandler("default", &strict).ServeHTTP(w, r)
	default:
		p.routes.ServeHTTP(w, r)
	}
}

// isSafeMethod reports whether a method is safe (RFC 9110, section 9.2.1). Such requests are never guarded.
func isSafeMethod(method string) bool {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return true
	}
	return false
}

// isUnambiguousPath reports whether all HTTP servers read a path in the same way. A path is ambiguous if it has an
// empty segment, a "." or ".." segment, a semicolon, a backslash, or a percent-encoded slash or dot.
func isUnambiguousPath(u *url.URL) bool {
	cleaned := path.Clean(u.Path)
	if cleaned != "/" && strings.HasSuffix(u.Path, "/") {
		cleaned += "/"
	}
	if cleaned != u.Path || strings.ContainsAny(u.Path, `\;`) {
		return false
	}
	escaped := strings.ToLower(u.EscapedPath())
	return !strings.Contains(escaped, "%2f") && !strings.Contains(escaped, "%2e")
}

// newRuleHandler returns the handler for one rule. path is the route label under which its requests appear in the
// metrics.
func (p *Proxy) newRuleHandler(path string, rule *Rule) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		httpserver.InfoOf(r.Context()).Route = path
		if rule.Guard == Off || (rule.Guard == Optional && !rule.hasKeyAndScope(r.Header)) {
			p.reportUnguardedKey(r, path, rule)
			p.forward(w, r, rule)
			return
		}
		p.admission.Admit(func(w http.ResponseWriter, r *http.Request) { p.guarded(w, r, rule) })(w, r)
	})
}

// reportUnguardedKey counts and logs an unguarded request if it has a key, since its client expects retries to be safe.
func (p *Proxy) reportUnguardedKey(r *http.Request, route string, rule *Rule) {
	if len(r.Header[keyHeader]) == 0 {
		return
	}
	reason := "no_scope"
	if rule.Guard == Off {
		reason = "guard_off"
	}
	p.metrics.UnguardedKey(route, reason)
	p.log.WarnContext(r.Context(), "a request with a key passed unguarded",
		"path", httpserver.Truncate(r.URL.Path), "route", route, "reason", reason)
}

// hasKeyAndScope reports whether a request has both a key and a scope. A route whose guard is optional guards only
// such requests. A key alone is not enough, because browsers add an idempotency key of their own to some requests.
func (r *Rule) hasKeyAndScope(header http.Header) bool {
	_, err := r.scope("", header)
	return len(header[keyHeader]) > 0 && !errors.Is(err, errNoScope)
}
