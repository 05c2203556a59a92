//go:build slow

package upgrade

// intendedBreaks has a pattern for the public names of each break in the changelog. Empty it after a release.
var intendedBreaks = []string{
	`^sql guard\.sqlstates `,
}

// serversStopFirst is true if the changelog says that the last release's payment servers must stop for the upgrade.
// Reset it after a release.
const serversStopFirst = false
