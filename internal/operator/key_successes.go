package operator

import (
	"context"
	"mime"
	"regexp"
	"slices"
	"strings"
)

// Success describes a route's successful response. It has nothing that belongs to the customer who got it.
type Success struct {
	Status      int
	ContentType string
	HasBody     bool
}

const (
	// ListSuccesses samples this many successes, among this many of the newest keys.
	sampledSuccesses, searchedForSuccesses = 20, 10_000
	// maxRouteLength is the limit of guard.build_route_pattern.
	maxRouteLength = 2048
)

// routeWord matches a path segment that is no ID: a word without digits, or a version such as v1.
var routeWord = regexp.MustCompile(`^([A-Za-z_.-]*|v\d+)$`)

// guessRoute turns a request such as "POST /orders/17/pay?x=1" into the route "POST /orders/{id}/pay".
func guessRoute(request string) string {
	path, _, _ := strings.Cut(request, "?")
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		if !routeWord.MatchString(strings.TrimSuffix(segment, " ")) {
			segments[i] = "{id}"
		}
	}
	return strings.Join(segments, "/")
}

// ListSuccesses returns the newest success of each status that the route of a request has stored recently. It
// omits the responses that operators stored, because they need not be what the application sends.
func (d *Desk) ListSuccesses(ctx context.Context, request string) (successes []Success, err error) {
	filter := Filter{Route: guessRoute(request), Status: "2xx", Limit: sampledSuccesses}
	if filter.Route == "" || len(filter.Route) > maxRouteLength {
		return nil, nil
	}
	keys, _, err := d.searchKeys(ctx, filter, searchedForSuccesses)
	for _, key := range keys {
		if slices.ContainsFunc(successes, func(s Success) bool { return s.Status == *key.ResponseStatus }) {
			continue
		}
		resolved, err := d.pool.Exec(ctx, `SELECT 1 FROM guard.operator_log
			WHERE scope = $1 AND key = $2 AND fence = $3 AND action = 'resolve'`, key.Scope, key.Key, key.Fence)
		if err != nil {
			return nil, wrapError("check who stored the response", err)
		}
		if resolved.RowsAffected() > 0 {
			continue
		}
		stored, err := d.ReadResponse(ctx, key.Scope, key.Key)
		if err != nil {
			return nil, err
		}
		if stored != nil { // it may have been purged since the search
			success := Success{*key.ResponseStatus, keepCharset(stored.ContentType), stored.Size > 0}
			successes = append(successes, success)
		}
	}
	return successes, err
}

// keepCharset removes a content type's other parameters, which may name a customer's file.
func keepCharset(contentType string) string {
	media, parameters, _ := mime.ParseMediaType(contentType) // an invalid type becomes empty
	if charset := parameters["charset"]; charset != "" {
		return mime.FormatMediaType(media, map[string]string{"charset": charset})
	}
	return media
}
