package guard

import (
	"net/http"
	"path"
	"strings"
)

// isHandlersRedirect reports whether a response is a 307 or 308 of a handler that has run. The other kind comes from a
// router inside the guard. It only corrects the spelling of the request's path, as by adding a slash, and the client
// must be able to use its key at the new path.
func (a *Attempt) isHandlersRedirect(response Response) bool {
	if response.Status != http.StatusTemporaryRedirect && response.Status != http.StatusPermanentRedirect {
		return false
	}
	target, err := a.url.Parse(response.Header.Get("Location"))
	return err != nil || target.Host != "" && target.Host != a.incoming.Host || target.RawQuery != a.url.RawQuery ||
		target.Path == a.url.Path || !strings.EqualFold(path.Clean(target.Path), path.Clean(a.url.Path))
}
