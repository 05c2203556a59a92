package proxy

import (
	"bytes"
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
)

// absoluteURL splits a URL into its scheme, host, path and the rest. Unlike net/url, it keeps every byte.
var absoluteURL = regexp.MustCompile(`(?is)^(?:(https?):)?//([^/?#]+)([^?#]*)(.*)$`)

var defaultPorts = map[string]string{"http": ":80", "https": ":443"}

// hostLikePath matches a path that a browser would read as a host. Browsers ignore tabs, and take \ for /.
var hostLikePath = regexp.MustCompile(`^/[/\\\t]`)

// addressHeaders are the response headers that relocate applies to.
var addressHeaders = []string{"Location", "Content-Location"}

// relocateResponse applies relocate to a response that is about to be sent.
func (p *Proxy) relocateResponse(r *http.Request, rule *Rule, response *http.Response) {
	for _, name := range addressHeaders {
		for i, location := range response.Header[name] {
			response.Header[name][i] = p.relocate(r, rule, response.StatusCode, location)
		}
	}
}

// relocate returns the address to send to a client. The upstream's address would lead past the guard, and the proxy's
// may be internal too. So of either, only the path is sent, which the client resolves against the address it called.
func (p *Proxy) relocate(r *http.Request, rule *Rule, status int, location string) string {
	parts := absoluteURL.FindStringSubmatch(location)
	if parts == nil {
		return location
	}
	scheme, target := strings.ToLower(cmp.Or(parts[1], p.upstream.Scheme)), cmp.Or(parts[3], "/")
	// The schemes may differ: a service that trusts X-Forwarded-Proto combines the client's with its own address.
	switch host := trimPort(scheme, parts[2]); {
	case strings.EqualFold(host, trimPort(p.upstream.Scheme, p.upstream.Host)):
		var isWithin bool
		if target, isWithin = stripPrefix(target, p.upstream); !isWithin {
			return location
		}
		if p.upstream.Scheme == "https" && !repeatsRequest(status) {
			return location // The upstream may be a public site.
		}
		if repeatsRequest(status) && rule.UpstreamIdempotent && target != toggleSlash(r.URL.EscapedPath()) {
			return location // The service replays by itself, where the proxy would reject the key at the new path.
		}
	case scheme != "http" || !strings.EqualFold(host, trimPort(scheme, r.Host)):
		return location // With https, the proxy's host may be a redirect to TLS, which a path would turn into a loop.
	}
	if hostLikePath.MatchString(target) {
		target = "/." + target
	}
	return target + parts[4]
}

func repeatsRequest(status int) bool {
	return status == http.StatusTemporaryRedirect || status == http.StatusPermanentRedirect
}

// isSlashRedirect reports whether a response sends its request to the same address with a trailing slash added or
// removed, as a router does before any handler runs. Behind a gateway, a router may not know the scheme or the port.
func isSlashRedirect(response *http.Response) bool {
	if !repeatsRequest(response.StatusCode) {
		return false
	}
	sent := response.Request
	target, err := response.Location()
	return err == nil && target.Path == toggleSlash(sent.URL.Path) &&
		target.Query().Encode() == sent.URL.Query().Encode() &&
		slices.ContainsFunc([]string{sent.URL.Host, sent.Host, sent.Header.Get("X-Forwarded-Host")}, func(host string) bool {
			return strings.EqualFold((&url.URL{Host: host}).Hostname(), target.Hostname())
		})
}

func trimPort(scheme, host string) string { return strings.TrimSuffix(host, defaultPorts[scheme]) }

// stripPrefix returns the proxy's path that leads to a path of the upstream, if there is one.
func stripPrefix(escaped string, upstream *url.URL) (rest string, isWithin bool) {
	prefix := strings.TrimSuffix(upstream.EscapedPath(), "/")
	return strings.TrimPrefix(escaped, prefix),
		strings.HasPrefix(escaped, prefix+"/") && strings.HasPrefix(path.Clean(escaped)+"/", prefix+"/")
}

func toggleSlash(escaped string) string {
	if trimmed, ok := strings.CutSuffix(escaped, "/"); ok {
		return trimmed
	}
	return escaped + "/"
}

const inspectSQL = `SELECT request_path, request_hash, coalesce(response_status, 0)
  FROM guard.inspect(p_scope => $1::text, p_key => $2::text)`

// redirectToStoredPath handles a mismatch whose request differs from the stored one only by a trailing slash. Its
// client has followed a redirect, and now repeats its original call. It returns false if it has not responded.
func (p *Proxy) redirectToStoredPath(
	w http.ResponseWriter, r *http.Request, request guard.Request, hashes [][]byte,
) bool {
	other := toggleSlash(r.URL.EscapedPath())
	if !strings.HasPrefix(other, "/") || strings.HasPrefix(other, "//") { // A client would read that as a host.
		return false
	}
	var stored guard.Request
	var status int
	err := p.lookups.QueryRow(r.Context(), inspectSQL, request.Scope, request.Key).
		Scan(&stored.Path, &stored.Hash, &status)
	if postgres.IsRetryable(err) && !errors.Is(err, pgx.ErrNoRows) { // 422 would tell the client never to retry.
		httpserver.FailDatabase(w, r, p.log, err)
		return true
	}
	// After a 3xx or 404, the slash may be the client's correction, and the stored response is not what it wants.
	if err != nil || stored.Path != requestPath(r.Method, other) || status/100 == 3 || status == http.StatusNotFound ||
		!slices.ContainsFunc(hashes, func(hash []byte) bool { return bytes.Equal(hash, stored.Hash) }) {
		return false
	}
	if r.URL.RawQuery != "" {
		other += "?" + r.URL.RawQuery
	}
	w.Header().Set("Location", other)
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(http.StatusTemporaryRedirect)
	return true
}
