package proxy

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/gorilla/mux"
	"go.yaml.in/yaml/v4"
	"golang.org/x/net/http/httpguts"

	"github.com/payonce/payonce/internal/config/textfile"
	"github.com/payonce/payonce/internal/httpserver"
)

// Mode says whether a route requires a key.
type Mode string

const (
	// Required refuses a request without a key.
	Required Mode = "required"
	// Optional guards requests that have a key and forwards the others unguarded.
	Optional Mode = "optional"
	// Off forwards every request unguarded.
	Off Mode = "off"
)

// UnmarshalYAML accepts required, optional or off.
func (m *Mode) UnmarshalYAML(node *yaml.Node) error {
	*m = Mode(node.Value)
	return oneOf(node, "guard", *m, Required, Optional, Off)
}

// Fingerprint selects the part of a body that a retry must repeat.
type Fingerprint string

const (
	// Raw compares every byte of the body.
	Raw Fingerprint = "raw"
	// CanonicalJSON compares the body in the form of RFC 8785, which ignores whitespace and member order.
	CanonicalJSON Fingerprint = "json"
	// JSONFields is like CanonicalJSON, but compares only the members that are listed in fingerprint_fields.
	JSONFields Fingerprint = "fields"
)

// UnmarshalYAML accepts raw, json or fields.
func (f *Fingerprint) UnmarshalYAML(node *yaml.Node) error {
	*f = Fingerprint(node.Value)
	return oneOf(node, "fingerprint", *f, Raw, CanonicalJSON, JSONFields)
}

func oneOf[T ~string](node *yaml.Node, name string, got T, words ...T) error {
	if slices.Contains(words, got) {
		return nil
	}
	return fmt.Errorf("line %d: %s must be one of %v, not %q", node.Line, name, words, got)
}

// Rule is how the requests of a route are guarded.
type Rule struct {
	Guard Mode `yaml:"guard"`
	// KeyTTL is how long a response is replayed. It is at least Lease and at most 3650 days.
	KeyTTL time.Duration `yaml:"key_ttl"`
	// Lease is how long a key stays claimed after its proxy dies, and is at most one day. A running proxy keeps
	// extending the lease while it waits for the upstream.
	Lease time.Duration `yaml:"lease"`
	// Timeout limits how long the upstream may take to send its whole response. Once a response exceeds AnswerLimit,
	// the rest of it has no time limit.
	Timeout time.Duration `yaml:"timeout"`
	// UploadTimeout limits how long a client may take to send its body. A wait for memory does not count.
	UploadTimeout time.Duration `yaml:"upload_timeout"`
	// Wait is how long a duplicate waits for the request that holds its key, before it gets 409.
	Wait time.Duration `yaml:"wait"`

	Fingerprint       Fingerprint `yaml:"fingerprint"`
	FingerprintFields []string    `yaml:"fingerprint_fields"`

	Scope Scope `yaml:"scope"`
	// Anonymous accepts requests that have neither a cookie nor the header that Scope uses to identify the caller. All
	// such requests share one scope.
	Anonymous bool `yaml:"anonymous"`

	// StoreHeaders names the response headers to store and replay, besides those that are stored by default.
	StoreHeaders []string `yaml:"store_headers"`
	// AnswerLimit is the largest response body, in bytes, that is stored.
	AnswerLimit int64 `yaml:"answer_limit"`
	// RequestLimit is the largest request body, in bytes, that is accepted.
	RequestLimit int64 `yaml:"request_limit"`

	// UpstreamIdempotent declares that the upstream de-duplicates keys itself, so a request in doubt may be sent
	// again.
	UpstreamIdempotent bool `yaml:"upstream_idempotent"`
	// Ends overrides what happens to the idempotency key after each result of the upstream. The map is indexed by a
	// status ("500" or "409 with Retry-After"), a status class ("5xx"), "cut" for a broken connection, or "timeout".
	Ends map[string]Action `yaml:"ends"`
}

// Route applies a Rule to the requests that match its path and methods.
type Route struct {
	// Path is a pattern such as /v1/charges/{id} or /v1/{rest:.*}.
	Path string `yaml:"path"`
	// Methods restricts the route. An empty list matches every method.
	Methods []string `yaml:"methods"`
	Rule    `yaml:",inline"`
}

// Config is the content of a routes file.
type Config struct {
	// Service names the upstream. The name is part of every scope, so several services can share one database.
	Service string `yaml:"service"`
	// PreserveHost forwards the client's Host header.
	PreserveHost bool `yaml:"preserve_host"`
	// TrustForwarded passes the request's X-Forwarded-* and Forwarded headers on to the upstream. It is meant for a
	// proxy behind a gateway that sets them.
	TrustForwarded bool `yaml:"trust_forwarded"`
	// BufferLimit is the memory, in bytes, that large request bodies share. It is raised to hold four of the largest.
	BufferLimit int64 `yaml:"buffer_limit"`
	// Defaults apply to unmatched requests, and to settings that a route omits.
	Defaults Rule `yaml:"defaults"`
	// Routes are tried in order, and the first match applies.
	Routes []Route `yaml:"routes"`
}

// newConfig returns the settings that a routes file may omit.
func newConfig() Config {
	return Config{
		BufferLimit: 32 << 20,
		Defaults: Rule{
			Guard: Required, KeyTTL: 24 * time.Hour, Lease: time.Minute, Timeout: 30 * time.Second, Fingerprint: Raw,
			AnswerLimit: 8 << 20, RequestLimit: 1 << 20, UploadTimeout: 30 * time.Second,
		},
	}
}

// ErrScopeUnset says what every routes file needs. No default could be right: a scope that changes between retries runs
// them again, and a scope that callers or services share replays one's response to another.
var ErrScopeUnset = errors.New("a routes file must set service, a name for the upstream, and defaults.scope, which " +
	"identifies a caller in each of its retries; see docs/proxy.md#choosing-a-scope. If this proxy has run without " +
	"one of them, keep its stored keys: change no setting that it has, and add only what it lacks of " +
	"{service: upstream, defaults: {scope: 'header:Authorization'}}. Then see docs/proxy.md#changing-the-scope")

// ParseConfig parses a routes file. The error for an unknown setting or an invalid value includes its line.
func ParseConfig(file []byte) (Config, error) {
	config, err := parse(file)
	if err != nil {
		return Config{}, fmt.Errorf("read the routes file: %w", err)
	}
	return config, nil
}

func parse(file []byte) (Config, error) {
	text, err := textfile.DecodeSettings(file)
	if err != nil {
		return Config{}, err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	var document yaml.Node
	var content any
	if err = decoder.Decode(&document); err == nil {
		err = document.Decode(&content) // refuses repeated names and cyclic aliases
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return Config{}, textfile.ExplainYAML(text, err)
	}
	if content == nil {
		return Config{}, fmt.Errorf("it is empty: %w", ErrScopeUnset)
	}
	if err = checkValues("the file", &document); err == nil {
		err = normalizeSetting("the file", document.Content[0], reflect.TypeFor[Config]())
	}
	if err != nil {
		return Config{}, textfile.ExplainYAML(text, err)
	}
	if err := decoder.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		return Config{}, errors.New("it has more than one YAML document")
	}
	// Decode on top of the defaults, so that omitted settings keep their default values.
	var lines struct {
		Defaults yaml.Node   `yaml:"defaults"`
		Routes   []yaml.Node `yaml:"routes"`
	}
	config := newConfig()
	if err := errors.Join(document.Decode(&lines), document.Decode(&config)); err != nil {
		return Config{}, textfile.ExplainYAML(text, err)
	}
	if err := config.check(); err != nil {
		return Config{}, err
	}
	if err := config.Defaults.check(); err != nil {
		return Config{}, fmt.Errorf("line %d: defaults: %w", lines.Defaults.Line, err)
	}
	for i := range config.Routes {
		route := Route{Rule: config.Defaults}
		route.Ends = maps.Clone(config.Defaults.Ends)
		node := &lines.Routes[i]
		if err := node.Decode(&route); err != nil {
			return Config{}, err
		}
		if err := route.check(); err != nil {
			return Config{}, fmt.Errorf("line %d: route %s: %w", node.Line, route.Path, err)
		}
		config.Routes[i] = route
	}
	return config, nil
}

// maxService bounds the service's name, which is part of every scope.
const maxService = 64

func (c *Config) check() error {
	if c.BufferLimit < 0 {
		return errors.New("buffer_limit must be a size such as 64MB")
	}
	if c.Service == "" || len(c.Defaults.Scope.Sources) == 0 {
		return ErrScopeUnset
	}
	if len(c.Service) > maxService || !httpserver.Printable(c.Service) || strings.Contains(c.Service, "/") {
		return fmt.Errorf("service must have 1 to %d printable ASCII characters and no /", maxService)
	}
	return nil
}

func (r *Route) check() error {
	if !strings.HasPrefix(r.Path, "/") {
		return errors.New("path must begin with /")
	}
	if _, err := pathPattern(r.Path); err != nil {
		return fmt.Errorf("path: %w", err)
	}
	// Such a path is not translated silently, because that could change the scope of stored keys.
	if spelling := respellPath(r.Path); spelling != r.Path {
		return fmt.Errorf("the path is in another router's syntax, and would miss requests: write %q, or delete the "+
			"route if they must keep the scope that they have had", spelling)
	}
	for i, method := range r.Methods {
		if r.Methods[i] = strings.ToUpper(method); !httpguts.ValidHeaderFieldName(method) {
			return fmt.Errorf("methods: %q is not an HTTP method", method)
		}
	}
	return r.Rule.check()
}

// pathPattern returns the regular expression for a route's path. It turns a panic into an error, because the mux
// router panics if the path contains a capturing group.
func pathPattern(path string) (pattern string, err error) {
	defer func() {
		if wrong := recover(); wrong != nil {
			err = fmt.Errorf("%v", wrong)
		}
	}()
	return mux.NewRouter().Path(path).GetPathRegexp()
}

const (
	maxLease = 24 * time.Hour
	maxTTL   = 3650 * 24 * time.Hour
	// maxLimit bounds bodies that are held in memory and stored.
	maxLimit = 256 << 20
)

func (r *Rule) check() error {
	switch {
	case r.Lease < time.Second || r.Lease > maxLease:
		return fmt.Errorf("lease must be from 1s to %s", maxLease)
	case r.KeyTTL < r.Lease || r.KeyTTL > maxTTL:
		return fmt.Errorf("key_ttl must be at least the lease and at most %s", maxTTL)
	case r.Timeout <= 0 || r.Timeout > maxLease:
		return fmt.Errorf("timeout must be above 0 and at most %s", maxLease)
	case r.UploadTimeout <= 0 || r.UploadTimeout > maxLease:
		return fmt.Errorf("upload_timeout must be above 0 and at most %s", maxLease)
	case r.Wait < 0 || r.Wait > maxLease:
		return fmt.Errorf("wait must be from 0s to %s", maxLease)
	case r.AnswerLimit < 0 || r.AnswerLimit > maxLimit:
		return fmt.Errorf("answer_limit must be 0 to %d bytes", maxLimit)
	case r.RequestLimit < 0 || r.RequestLimit > maxLimit:
		return fmt.Errorf("request_limit must be 0 to %d bytes", maxLimit)
	case (r.Fingerprint == JSONFields) != (len(r.FingerprintFields) > 0):
		return errors.New("fingerprint: fields needs a list of fingerprint_fields, and such a list needs fingerprint: fields")
	}
	for _, field := range r.FingerprintFields {
		if err := checkPointer(field); err != nil {
			return err
		}
	}
	for i, name := range r.StoreHeaders {
		r.StoreHeaders[i] = http.CanonicalHeaderKey(name)
		if !httpguts.ValidHeaderFieldName(name) || slices.Contains(neverStored, r.StoreHeaders[i]) {
			return fmt.Errorf("store_headers: %q cannot be replayed", name)
		}
	}
	for end, action := range r.Ends {
		if err := checkEnd(end, action); err != nil {
			return err
		}
	}
	return nil
}
