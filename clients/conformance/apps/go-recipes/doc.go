// Package recipes tests the Go package and its pages with libraries that the package must not require.
// The conformance suite runs it with the ADMIN_URL of a superuser, on a server without the role payonce_app.
package recipes

// The documented recipes run these packages in a workspace that has this module's versions.
import (
	_ "github.com/gin-contrib/cors" // CORS
)
