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
	"golang.org/x/net/http/httpguts"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
)

// absoluteURL splits a URL into its scheme, host, path and the rest. Unlike net/url, it keeps every byte.
var absoluteURL = regexp.MustCompile(`(?is)^(?:(https?):)?//([^/?#]+)([^?#]*)(.*)$`)

var defaultPorts = map[string]string{"http": ":80", "https": ":443"}

// relocateResponse applies relocate to a response that is about to be sent.
func (p *Proxy) relocateResponse(r *http.Request, rule *Rule, response *http.Response) {
	for i, location := range response.Header["Location"] {
		response.Header["Location"][i] = p.relocate(r, rule, response.StatusCode, location)
	}
}

// relocate returns the Location to send to a client. One that names the upstream would lead past the guard, so it
// gets the proxy's address instead.
func (p *Proxy) relocate(r *http.Request, rule *Rule, status int, location string) string {
	repeatsRequest := status == http.StatusTemporaryRedirect || status == http.StatusPermanentRedirect
	parts := absoluteURL.FindStringSubmatch(location)
	if parts == nil || p.upstream.Scheme == "https" && !repeatsRequest { // An https upstream may be a public site.
		return location
	}
	scheme, host := findOrigin(r, p.config.TrustForwarded)
	// A service that trusts X-Forwarded-Proto combines the client's scheme with its own address.
	given := strings.ToLower(cmp.Or(parts[1], p.upstream.Scheme))
	isOwn := (given == p.upstream.Scheme || given == scheme) &&
		strings.EqualFold(trimPort(given, parts[2]), trimPort(p.upstream.Scheme, p.upstream.Host))
	target, isWithin := stripPrefix(cmp.Or(parts[3], "/"), p.upstream)
	switch {
	case !isOwn || !isWithin || host == "":
		return location
	case repeatsRequest && rule.UpstreamIdempotent && target != toggleSlash(r.URL.EscapedPath()):
		return location // The service replays by itself, where the proxy would reject the retry at the first path.
	}
	if trusted, trustedHost := findOrigin(r, true); trusted != scheme ||
		!strings.EqualFold(trimPort(scheme, trustedHost), trimPort(scheme, host)) {
		p.warnsOfGateway.Do(func() {
			p.log.WarnContext(r.Context(), "a redirect may not reach the public address, because X-Forwarded-Proto "+
				"and X-Forwarded-Host are not trusted; see docs/proxy.md#behind-a-gateway", "origin", scheme+"://"+host)
		})
	}
	return scheme + "://" + host + target + parts[4]
}

func trimPort(scheme, host string) string { return strings.TrimSuffix(host, defaultPorts[scheme]) }

// stripPrefix returns the proxy's path that leads to a path of the upstream, if there is one.
func stripPrefix(escaped string, upstream *url.URL) (rest string, isWithin bool) {
	prefix := strings.TrimSuffix(upstream.EscapedPath(), "/")
	return strings.TrimPrefix(escaped, prefix),
		strings.HasPrefix(escaped, prefix+"/") && strings.HasPrefix(path.Clean(escaped)+"/", prefix+"/")
}

// findOrigin returns the scheme and host at which the client reached the proxy.
func findOrigin(r *http.Request, trustsForwarded bool) (scheme, host string) {
	scheme, host = "http", r.Host
	if r.TLS != nil {
		scheme = "https"
	}
	if !trustsForwarded {
		return scheme, host
	}
	readFirst := func(name string) string {
		first, _, _ := strings.Cut(r.Header.Get(name), ",")
		return strings.TrimSpace(first)
	}
	if forwarded := strings.ToLower(readFirst("X-Forwarded-Proto")); defaultPorts[forwarded] != "" {
		scheme = forwarded
	}
	if forwarded := readFirst("X-Forwarded-Host"); forwarded != "" && httpguts.ValidHostHeader(forwarded) {
		host = forwarded
	}
	return scheme, host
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
