package proxy

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"

	"go.yaml.in/yaml/v4"
)

// Action is what the proxy does with a key after an upstream result.
type Action string

const (
	// Store stores the response for retries.
	Store Action = "store"
	// Release frees the key, because the work was certainly not done.
	Release Action = "release"
	// InDoubt keeps the key without a response, because the work may have been done.
	InDoubt Action = "in_doubt"
)

// UnmarshalYAML accepts store, release or in_doubt.
func (m *Action) UnmarshalYAML(node *yaml.Node) error {
	*m = Action(node.Value)
	return oneOf(node, "an end", *m, Store, Release, InDoubt)
}

// These are the ways in which an upstream request can end without a complete response.
const (
	// notSent means that no byte of the request was sent. Routes cannot override its action.
	notSent = "not sent"
	cut     = "cut"
	timeout = "timeout"
)

// withRetryAfter follows a status in the name of a result, and limits it to responses with that header.
const withRetryAfter = " with Retry-After"

// end pairs a kind of upstream response, such as 429 or 5xx, with the default action for its key.
type end struct {
	name    string
	matches func(*http.Response) bool
	action  Action
}

// ends lists the default action for each upstream status. The first match applies, so an exception such as 429 comes
// before its class, 4xx. A 429 releases the key because the work was not done. A 408 leaves the key in doubt because
// the work may have been done.
var ends = []end{
	{"slash redirect", isSlashRedirect, Release},
	{"401", is(http.StatusUnauthorized), Release},
	{"408", is(http.StatusRequestTimeout), InDoubt},
	{"425", is(http.StatusTooEarly), Release},
	{"429", is(http.StatusTooManyRequests), Release},
	{"2xx", class(2), Store},
	{"3xx", class(3), Store},
	{"4xx", class(4), Store},
	{"503" + withRetryAfter, isBusy, Release},
	{"5xx", class(5), InDoubt},
}

// brokenEnds maps the results without a complete response to their actions.
var brokenEnds = map[string]Action{notSent: Release, cut: InDoubt, timeout: InDoubt}

func is(status int) func(*http.Response) bool {
	return func(got *http.Response) bool { return got.StatusCode == status }
}

func class(hundreds int) func(*http.Response) bool {
	return func(got *http.Response) bool { return got.StatusCode/100 == hundreds }
}

func isBusy(response *http.Response) bool {
	return response.StatusCode == http.StatusServiceUnavailable && response.Header.Get("Retry-After") != ""
}

// classifyResponse returns the action for a complete response. It prefers the route's most specific setting, and then
// the default in ends. A status outside 200 to 599 leaves the key in doubt.
func (r *Rule) classifyResponse(response *http.Response) Action {
	exact := strconv.Itoa(response.StatusCode)
	if response.Header.Get("Retry-After") != "" {
		if action, ok := r.Ends[exact+withRetryAfter]; ok {
			return action
		}
	}
	for _, name := range []string{exact, strconv.Itoa(response.StatusCode/100) + "xx"} {
		if action, ok := r.Ends[name]; ok {
			return action
		}
	}
	if r.UpstreamIdempotent && response.StatusCode == http.StatusConflict {
		return Release // the upstream may still be processing an earlier request with this key
	}
	for _, row := range ends {
		if row.matches(response) {
			return row.action
		}
	}
	return InDoubt
}

// classifyFailure returns the action for a result without a complete response.
func (r *Rule) classifyFailure(name string) Action {
	if action, ok := r.Ends[name]; ok {
		return action
	}
	return brokenEnds[name]
}

var statusPattern = regexp.MustCompile(`^[2-5](xx|[0-9][0-9](` + withRetryAfter + `)?)$`)

func checkEnd(name string, action Action) error {
	if statusPattern.MatchString(name) {
		return nil
	}
	if name != cut && name != timeout {
		return fmt.Errorf("ends: %q is not a status, a class such as 5xx, %s or %s", name, cut, timeout)
	}
	if action == Store {
		return errors.New("ends: there is no response to store for " + name)
	}
	return nil
}
