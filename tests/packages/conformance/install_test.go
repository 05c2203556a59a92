//go:build slow && unix

package conformance_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard/guardsql"
	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// project simulates a user's new project: an empty folder and an empty database.
type project struct {
	t   *testing.T
	dir string
	db  *pgtest.DB
	env []string
}

func newProject(t *testing.T) *project {
	root := findRoot(t)
	conda, err := clientapps.FindPackages(t.Context(), root, "conda")
	require.NoError(t, err)
	modules, err := clientapps.FindPackages(t.Context(), root, "npm")
	require.NoError(t, err)
	p := &project{t: t, dir: t.TempDir() + "/shop", db: pgtest.Empty(t)}
	require.NoError(t, os.Mkdir(p.dir, 0o700))
	origin := t.TempDir()
	p.env = []string{
		"env", "ROOT=" + root, "CONDA=" + conda, "MODULES=" + modules, "ORIGIN=" + origin, "PATH=" + p.dir + "/venv/bin:" + os.Getenv("PATH"),
		// Redirect the READMEs' git URL to a local repository, and keep git from reaching anything else.
		"GIT_ALLOW_PROTOCOL=file", "GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + origin + ".insteadOf",
		"GIT_CONFIG_VALUE_0=https://github.com/payonce/payonce", "GOPRIVATE=github.com/payonce",
		// Keep pip offline: Python's dependencies are already installed. Despite its name, PIP_NO_BUILD_ISOLATION=0
		// turns build isolation off.
		"PIP_NO_INDEX=1", "PIP_NO_BUILD_ISOLATION=0", "PIP_NO_CACHE_DIR=1",
		"npm_config_prefer_offline=true", "npm_config_audit=false", "npm_config_update_notifier=false",
	}
	return p
}

// publish creates the local git repository that stands in for GitHub. Uncommitted changes are added as one more
// commit.
func (p *project) publish() {
	p.run(`git clone -q --shared --no-checkout "$ROOT" "$ORIGIN"
		cd "$ROOT"; export GIT_DIR=$ORIGIN/.git GIT_WORK_TREE=$ROOT
		git read-tree HEAD; git add -A clients
		git diff --cached --quiet || git -c user.name=test -c user.email=test@example.com commit -q --no-verify --no-gpg-sign -m Snapshot
		git branch -f published; git symbolic-ref HEAD refs/heads/published`)
}

func (p *project) shell(script string) []string {
	return slices.Concat(p.env, []string{"DATABASE_URL=" + p.db.URL, "sh", "-euc", `cd "$0"; ` + script, p.dir})
}

func (p *project) run(script string) string {
	p.t.Helper()
	output, err := clientapps.Run(p.t.Context(), p.dir, p.shell(script)...)
	require.NoError(p.t, err, script)
	return output
}

func (p *project) write(name, content string) {
	path := filepath.Join(p.dir, name)
	require.NoError(p.t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(p.t, os.WriteFile(path, []byte(content), 0o600))
}

// readBlock reads a Markdown page, and returns the first code block that contains the given text.
func (p *project) readBlock(page, text string) string {
	for _, block := range regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(readFile(p.t, "../../../"+page), -1) {
		if strings.Contains(block[1], text) {
			return block[1]
		}
	}
	require.Fail(p.t, "no such code block", "%s: %s", page, text)
	return ""
}

// followReadme installs a package as its README says, then runs the README's app.
func (p *project) followReadme(language, file, start string) {
	page := "clients/" + language + "/README.md"
	source := p.readBlock(page, " added\n")
	limit := 5
	if language == "go" { // Its application also wraps the router in StoreResponses.
		limit++
	}
	require.LessOrEqual(p.t, strings.Count(source, " added\n"), limit)
	p.publish()
	p.run(p.readBlock(page, " install\n"))
	p.write(file, source)
	p.checkReadmeApp(page, start)
}

// checkReadmeApp deletes all stored keys, starts the README's app, and makes one charge for each of two users.
func (p *project) checkReadmeApp(page, start string) {
	t := p.t
	p.run(`psql -c 'DELETE FROM guard.idempotency_keys' "$DATABASE_URL"`)
	app, err := clientapps.Start(t.Context(), p.shell(start), createLog(t))
	require.NoError(t, err)
	defer app.Kill()
	s, r := &target{App: app}, newRequest("/charges").with("X-Tenant", "acme").with("X-User", "alice").with("Idempotency-Key", "1").withBody(`{"amount": 5}`)
	first := s.expect(t, r, "201")
	curl := strings.Replace(p.readBlock(page, "curl"), "http://127.0.0.1:8000", "--retry 9 http://"+app.Address, 1)
	require.Contains(t, p.run(curl), strings.TrimSpace(first.body))
	s.expect(t, r.with("X-User", "bob"), "201")
}

// checkScript checks that a package's command prints the same SQL as `payonce sql`.
func (p *project) checkScript(command string) {
	var script strings.Builder
	require.NoError(p.t, guardsql.Print(&script, guardsql.Options{Schema: "other", NoTransaction: true}))
	require.True(p.t, strings.TrimSpace(script.String()) == p.run(command+" sql --schema other"), "%s differs: run `make generate`", command)
}

// checkRecipe runs a documented migration on a new, empty database. It must create the same SQL functions that the
// package has already installed in p.db.
func (p *project) checkRecipe(script string) {
	const digest = `psql -XAtc "SELECT proname, md5(prosrc || obj_description(oid, 'pg_proc')) FROM pg_proc
		WHERE pronamespace = 'guard'::regnamespace ORDER BY 1" "$DATABASE_URL"`
	installed := p.run(digest)
	p.db = pgtest.Empty(p.t)
	p.run(script)
	require.Equal(p.t, installed, p.run(digest))
}
