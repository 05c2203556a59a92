package guard

import (
	"regexp"
	"runtime"
	"strings"
)

// routerCalls matches the calls with which a router corrects a request's path, innermost first. The routers are
// net/http's, Gin, httprouter, and Echo's middleware for trailing slashes.
var routerCalls = regexp.MustCompile(`\(\*redirectHandler\)\.ServeHTTP net/http\.\(\*ServeMux\)` +
	`|gin-gonic/gin\.redirectRequest ` +
	`|\.Redirect \S*(httprouter\.\(\*Router\)|\.(Add|Remove)TrailingSlash(With)?Config)`)

// isCalledByRouter reports whether the redirect that is being written comes from a router inside the guard. No handler
// has then run, so the client may use its key at the new path. Only the caller shows this, because a handler that has
// charged may send the very same response.
func isCalledByRouter() bool {
	var callers [64]uintptr
	var names strings.Builder
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for hasMore := true; hasMore; {
		var frame runtime.Frame
		frame, hasMore = frames.Next()
		names.WriteString(frame.Function + " ")
	}
	return routerCalls.MatchString(names.String())
}
