//go:build matrix && unix

package matrix_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/tests/upgrade"
)

const proxy = "proxy"

// citusApp has every fault on Citus, so it starts first. It is the app that needs the least CPU.
const citusApp = "go"

var (
	shops = []string{citusApp, "fastapi", "django", "express", "spring", proxy}
	apps  = slices.Concat(shops, pages)
)

// release is a version of the packages, their apps and the proxy.
type release struct{ name, commit string }

var (
	current  = release{name: "current"}
	previous = release{"previous", clientapps.PreviousRelease}
)

// variant is ENTRY-FORM, optionally followed by +DETAIL. An example is route-transaction+write-first.
type variant string

var (
	plain        = []variant{"route-default", "route-recovers", "job-default", "job-recovers"}
	transactions = []variant{
		"route-transaction", "route-transaction-recovers", "job-transaction", "job-transaction-recovers",
	}
	forms      = slices.Concat(plain, transactions)
	writeFirst = addDetails(transactions, "write-first")
	afterLogin = addDetails(transactions[:2], "login")
)

func addDetails(variants []variant, details ...variant) (detailed []variant) {
	for _, detail := range details {
		for _, v := range variants {
			detailed = append(detailed, v+"+"+detail)
		}
	}
	return detailed
}

func (v variant) has(part string) bool { return strings.Contains(string(v), part) }

func (v variant) existsIn(app string) bool {
	if isPage(app) {
		return v.has("route-transaction") && v.has("-recovers") != strings.HasSuffix(app, noRecovers)
	}
	return app != proxy || v.has("route-default") || v.has("route-recovers")
}

func (c cell) formatPath() string {
	if c.app == proxy && c.variant.has("default") {
		return "/unguarded"
	}
	name, _, _ := strings.Cut(string(c.variant), "+")
	if c.usesCheckout() {
		name = "checkout/" + name
	}
	return "/" + strings.Replace(name, "-", "s/", 1)
}

func findRoot(t *testing.T) string {
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	return root
}

func readFile(t *testing.T, path string) string {
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

// findSources returns the root folder of the release's sources.
func (r release) findSources(t *testing.T) string {
	if r == current {
		return findRoot(t)
	}
	root, err := clientapps.ExtractCommit(t.Context(), findRoot(t), r.commit)
	require.NoError(t, err)
	return root
}

func (r release) findPackages(t *testing.T) string { return r.findSources(t) + "/clients" }

// builder builds each app once for each release.
type builder struct {
	dir      string
	programs map[string]string
}

func newBuilder(t *testing.T) *builder { return &builder{t.TempDir(), map[string]string{}} }

// build returns the path of an app's program.
func (b *builder) build(t *testing.T, app string, r release) string {
	name := app + "-" + r.name
	if b.programs[name] == "" {
		dir, err := os.MkdirTemp(b.dir, name)
		require.NoError(t, err)
		switch {
		case app == proxy:
			b.programs[name] = buildProxy(t, dir, r)
		case isPage(app):
			b.programs[name] = buildPage(t, dir, app, r)
		default:
			script := "tests/packages/matrix/apps/" + app + "/build.sh"
			_, err = process.Run(t.Context(), r.findSources(t), script, r.findPackages(t), dir)
			require.NoError(t, err)
			b.programs[name] = dir + "/run"
		}
	}
	return b.programs[name]
}

func buildProxy(t *testing.T, dir string, r release) string {
	var err error
	switch built := os.Getenv("PAYONCE_TEST_PROGRAM"); {
	case r != current:
		dir, err = upgrade.Releases[len(upgrade.Releases)-1].Build(t.Context())
	case built != "":
		return built
	default:
		_, err = process.Run(t.Context(), findRoot(t),
			"go", "build", "-buildvcs=false", "-ldflags=-w", "-o", dir, "./cmd/payonce")
	}
	require.NoError(t, err)
	return dir + "/payonce"
}
