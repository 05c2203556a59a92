// Package recipes tests the Go package and its pages with libraries that the package must not require.
// The conformance suite runs it with the ADMIN_URL of a superuser, on a server without the role payonce_app.
package recipes

// These imports pin the versions of the packages that the documented recipes use.
import (
	_ "github.com/gin-contrib/cors" // CORS
)
