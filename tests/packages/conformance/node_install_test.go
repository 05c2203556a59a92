//go:build slow && nightly && unix

package conformance_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

// checkNestQuickStart type-checks, compiles and runs the app in docs/frameworks.md, using the installed package.
func checkNestQuickStart(t *testing.T, p *project) {
	source := p.readBlock(nodeDocs+"frameworks.md", "NestFactory")
	require.LessOrEqual(t, strings.Count(source, " added\n"), 5)
	p.write("nest/app/main.ts", source)
	p.run(`ln -s "$MODULES" nest/node_modules; mkdir nest/app/node_modules; cp -R node_modules/payonce nest/app/node_modules
		cd nest/app; cp "$ROOT/tests/packages/conformance/frameworks/nestjs/tsconfig.json" .; "$MODULES/.bin/tsc"`)
	app, err := clientapps.Start(t.Context(), p.shell("exec node nest/app/main.js"), createLog(t))
	require.NoError(t, err)
	defer app.Kill()
	s, r := &target{App: app}, newRequest("/charges").with("X-User", "alice")
	s.expect(t, r, "201", "201 replay")
	s.expect(t, r.with("X-User", "bob"), "201")
}

func TestInstallNode(t *testing.T) {
	t.Parallel()
	p := newNodeProject(t)
	p.run(`ln -s "$ROOT" ../payonce; echo {} >package.json; npm install express@5.3.0 pg`)
	p.run(p.readBlock(nodeReadme, "CREATE TABLE"))
	p.followReadme("node", "main.mjs", "exec node main.mjs")
	const countCharges = `psql -XAtc 'SELECT count(*) FROM public.charges' "$DATABASE_URL"`
	require.Equal(t, "2", p.run(countCharges))
	p.run(`cmp node_modules/payonce/LICENSE "$ROOT/LICENSE"`)
	checkNestQuickStart(t, p)
	require.Equal(t, "4", p.run(countCharges))
	p.write("pnpm/package.json", "{}")
	p.run(`cd pnpm; "$MODULES/.bin/pnpm" add "git+file://$ORIGIN#path:clients/node"`)
	p.checkScript("pnpm/node_modules/.bin/payonce-guard")
	// Run the app from the pnpm folder, so that it uses the payonce that pnpm installed. Node.js finds Express and pg
	// in the parent folder.
	p.checkReadmeApp(nodeReadme, "cp main.mjs pnpm; exec node pnpm/main.mjs")
	require.Equal(t, "6", p.run(countCharges))
}
