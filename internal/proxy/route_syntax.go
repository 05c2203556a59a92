package proxy

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// foreignSegments translate a path segment from the syntax of other routers. The first match applies. Each pattern
// covers a whole segment, so that a literal such as orders:cancel matches none of them.
var foreignSegments = []struct {
	pattern  *regexp.Regexp
	spelling string
}{
	{regexp.MustCompile(`^(?::(\w+)[*+]|\*(\w+)|<path:(\w+)>|\[+\.\.\.(\w+)\]+)$`), "{$1$2$3$4:.*}"},
	{regexp.MustCompile(`^\{(?:\*+(\w+)|(\w+)(?:\.\.\.|\+|:path))\}$`), "{$1$2:.*}"},
	{regexp.MustCompile(`^(?:\*\*|\(?\.[*+]\)?)\$?$`), "{rest:.*}"},
	{regexp.MustCompile(`^:([\pL_][\pL\w-]*)(?:\(.*\))?\??([.:]\w+)?$`), "{$1}$2"},
	{regexp.MustCompile(`^(?:<(?:\w+:)?(\w+)>|\[(\w+)\]|\$\{(\w+)\}|\(\?P?<(\w+)>.*\)\$?)$`), "{$1$2$3$4}"},
	// Only the names of IDs count after a dollar sign, because OData and FHIR have literals such as $batch and $submit.
	{regexp.MustCompile(`^\$((?:\w+_)?(?i:id|uuid|slug|no|number)|\w+(?:Id|ID|Uuid|Slug|No|Number))$`), "{$1}"},
	{regexp.MustCompile(`^\{(\w+):(?:int|long|float|str|string|slug|alpha|uuid|guid)\??\}$`), "{$1}"},
	// JAX-RS ignores spaces after the colon. Here they belong to the regular expression, which then needs a space in the path.
	{regexp.MustCompile(`^\{ *(\w+) *: +([^ ?*{].*?) *\}$`), "{$1:$2}"},
	{regexp.MustCompile(`^(?:\*|\(?(?:\\[dw]|\[.+\])[+*]\)?\$?)$`), "{id}"},
	{regexp.MustCompile(`^([\w-]+)\.?\*$`), "$1{rest:.*}"},
	{regexp.MustCompile(`^([\w-]*)(?:\$|\(\.:format\)|\?\w+=.*)$`), "$1"},
}

const variableSyntax = `\{(?:[^{}]|\{[^{}]*\})*\}`

var (
	pathVariable = regexp.MustCompile(variableSyntax)
	// A slash between braces or brackets belongs to a regular expression, and does not end the segment.
	pathSegment = regexp.MustCompile(`(?:` + variableSyntax + `|\[[^\]]*\]|[^/])+`)
	// Google's HTTP rules bind several segments to one name, as in {name=orders/*}.
	resourceName = regexp.MustCompile(`\{[\w.]+=[\w*-]+(?:/[\w*-]+)+\}`)
)

// respellPath translates a path from another router's syntax. It returns any other path unchanged.
func respellPath(path string) string {
	path = resourceName.ReplaceAllStringFunc(decodePath(strings.TrimSpace(path)), func(variable string) string {
		_, segments, _ := strings.Cut(variable, "=")
		return strings.NewReplacer("**", "{rest:.*}", "*", "{id}", "}", "").Replace(segments)
	})
	if strings.HasSuffix(path, "/*") {
		path += "*" // a final star stands for any number of segments
	}
	return pathSegment.ReplaceAllStringFunc(path, func(segment string) string {
		for _, foreign := range foreignSegments {
			if foreign.pattern.MatchString(segment) {
				return foreign.pattern.ReplaceAllString(segment, foreign.spelling)
			}
		}
		return segment
	})
}

// decodePath removes percent-encoding, because routes match the decoded path. It keeps an ambiguous path, whose
// requests are always guarded.
func decodePath(path string) string {
	decoded, err := url.PathUnescape(path)
	literal := pathVariable.ReplaceAllString(path, "1")
	if err != nil || !strings.Contains(literal, "%") {
		return path
	}
	if sample, err := url.Parse(literal); err != nil || !isUnambiguousPath(sample) {
		return path
	}
	return decoded
}

// checkSyntax refuses a guarded route in another router's syntax, if the requests that it means would pass with the
// guard off. Such a route is never translated silently, because that could change the scope of stored keys.
func (c *Config) checkSyntax(route *Route) error {
	spelling := respellPath(route.Path)
	if spelling == route.Path || route.Guard == Off {
		return nil
	}
	methods := route.Methods
	if len(methods) == 0 {
		methods = []string{http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}
	}
	for _, method := range methods {
		if !isSafeMethod(method) && c.findMode(method, spelling) == Off {
			return fmt.Errorf("the path is in another router's syntax, so its %s requests would pass unguarded: write %q",
				method, spelling)
		}
	}
	return nil
}

// findMode returns the mode that applies to a typical request for a path pattern.
func (c *Config) findMode(method, pattern string) Mode {
	sample := &http.Request{URL: &url.URL{Path: pathVariable.ReplaceAllString(pattern, "1")}}
	for _, route := range c.Routes {
		if len(route.Methods) > 0 && !slices.Contains(route.Methods, method) {
			continue
		}
		if matches, err := matcher(&route); route.Path == pattern || err == nil && matches(sample, nil) {
			return route.Guard
		}
	}
	return c.Defaults.Guard
}
