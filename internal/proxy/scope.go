package proxy

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/golang-jwt/jwt/v5"
	"go.yaml.in/yaml/v4"
	"golang.org/x/net/http/httpguts"

	"github.com/payonce/payonce/internal/httpserver"
)

// ScopeSource is the part of a request that identifies the caller.
type ScopeSource string

const (
	// FromHeader uses the hash of a header's value as the scope.
	FromHeader ScopeSource = "header"
	// FromOptionalHeader is like FromHeader, but the header may be missing. The other sources then form the scope.
	FromOptionalHeader ScopeSource = "optional-header"
	// FromJWT uses the hash of a JWT's issuer and subject as the scope. A gateway must have verified the JWT.
	FromJWT ScopeSource = "jwt"
	// FromFixed uses the same scope for all requests.
	FromFixed ScopeSource = "fixed"
)

// Source is one part of a scope: "header:X-Merchant-Id", "jwt:Authorization" or "fixed:shop". Credentials are
// stored only as hashes.
type Source struct {
	From ScopeSource
	// Name is the header's name or, for FromFixed, the scope itself.
	Name string
}

// maxFixed bounds a fixed scope, in characters.
const maxFixed = 128

// UnmarshalYAML parses SOURCE:NAME.
func (s *Source) UnmarshalYAML(node *yaml.Node) error {
	from, name, _ := strings.Cut(node.Value, ":")
	*s = Source{From: ScopeSource(from), Name: name}
	switch s.From {
	case FromHeader, FromOptionalHeader, FromJWT:
		if httpguts.ValidHeaderFieldName(name) {
			s.Name = http.CanonicalHeaderKey(name)
			return nil
		}
	case FromFixed:
		if name != "" && len(name) <= maxFixed && httpserver.Printable(name) {
			return nil
		}
	}
	return fmt.Errorf("line %d: scope must be header:NAME, optional-header:NAME, jwt:HEADER or fixed:VALUE, not %q", node.Line, node.Value)
}

// Scope lists the sources that together identify a caller.
type Scope struct{ Sources []Source }

// UnmarshalYAML reads one source, or a list of them.
func (s *Scope) UnmarshalYAML(node *yaml.Node) error {
	sources := make([]Source, 1)
	var err error
	if node.Kind == yaml.SequenceNode {
		err = node.Decode(&sources)
	} else {
		err = node.Decode(&sources[0])
	}
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(sources, func(source Source) bool { return source.From != FromOptionalHeader }) {
		return fmt.Errorf("line %d: scope needs at least one source that is not optional-header", node.Line)
	}
	s.Sources = sources
	return nil
}

var (
	// errNoScope means that a request does not identify its caller.
	errNoScope = errors.New("the key's scope cannot be determined")
	// errTwoScopes means that a request identifies more than one caller.
	errTwoScopes = errors.New("the request names more than one owner of the key")
)

// scope returns the scope of the request's key.
func (r *Rule) scope(service string, header http.Header) (string, error) {
	prefix := "proxy/" + service + "/"
	var parts []string
	for _, source := range r.Scope.Sources {
		part, err := source.extract(header, r.Anonymous)
		if err != nil {
			return "", err
		}
		if part != "" {
			parts = append(parts, part)
		}
	}
	if len(parts) == 1 {
		return prefix + parts[0], nil // the same scope as if the missing optional sources were not configured
	}
	return prefix + "several/" + digest(parts...), nil
}

// extract returns the source's value in a request. It is empty if an optional source is missing.
func (s Source) extract(header http.Header, anonymous bool) (string, error) {
	if s.From == FromFixed {
		return "fixed/" + s.Name, nil
	}
	values := header.Values(s.Name)
	switch {
	case len(values) > 1:
		return "", fmt.Errorf("%w: the header %s is there more than once", errTwoScopes, s.Name)
	case len(values) == 1 && values[0] != "":
	case s.From == FromOptionalHeader:
		return "", nil
	case len(header.Values("Cookie")) > 0:
		// The header is missing, but the upstream may identify this caller by its cookie. Reject the request even if
		// anonymous requests are allowed: they all share one scope, so this caller could get another's responses.
		return "", fmt.Errorf("%w: the header %s is missing, and a cookie does not count", errNoScope, s.Name)
	case anonymous:
		return "anonymous", nil
	default:
		return "", fmt.Errorf("%w: the header %s is missing", errNoScope, s.Name)
	}
	if s.From != FromJWT {
		return "header/" + digest(s.Name, values[0]), nil
	}
	issuer, subject, err := principal(values[0])
	if err != nil {
		return "", fmt.Errorf("%w: the header %s: %w", errNoScope, s.Name, err)
	}
	return "jwt/" + digest(issuer, subject), nil
}

// principal returns the issuer and subject of a JWT. It does not verify the signature; the gateway has done that.
func principal(value string) (string, string, error) {
	token := value
	if scheme, rest, found := strings.Cut(value, " "); found && strings.EqualFold(scheme, "Bearer") {
		token = strings.TrimSpace(rest)
	}
	var claims jwt.RegisteredClaims
	if _, _, err := jwt.NewParser().ParseUnverified(token, &claims); err != nil {
		return "", "", errors.New("it is not a JWT")
	}
	if claims.Subject == "" {
		return "", "", errors.New("the JWT has no sub")
	}
	return claims.Issuer, claims.Subject, nil
}

// digest hashes a list of texts with an unambiguous encoding.
func digest(texts ...string) string {
	sum := sha256.New()
	for _, text := range texts {
		sum.Write([]byte(strconv.Itoa(len(text)) + ":" + text))
	}
	return hex.EncodeToString(sum.Sum(nil))
}
