package proxy

import (
	"net/url"
	"regexp"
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
