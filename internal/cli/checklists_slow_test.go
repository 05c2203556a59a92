//go:build slow

package cli

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

// openPages logs in to the console with the checklist's password, and prints the pages that its arguments name.
const openPages = `open_pages() {
	local console=http://$PAYONCE_LISTEN/console token
	await "curl $console/login"
	token=$(curl -s -c jar "$console/login" | sed -n 's/.*name="form_token" value="\([^"]*\)".*/\1/p')
	curl -s -b jar -c jar "$console/login" -d "form_token=$token&name=Ann" \
		--data-urlencode "password=$(cat console-password.txt)"
	for page; do curl -s -b jar "$console/$page" >page.html; grep '<h1>' page.html; done
}
`

// readSection returns the code blocks of a section of a page, in one language.
func readSection(t *testing.T, name, title, language string) (code string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/" + name)
	require.NoError(t, err)
	_, section, found := strings.Cut(string(page), "\n## "+title+"\n")
	require.True(t, found, title)
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile("(?ms)^ *```" + language + "\n(.*?)^ *```$")
	for _, block := range blocks.FindAllStringSubmatch(section, -1) {
		code += block[1]
	}
	return code
}

// The guard's checklist runs with the roles that it describes, in a folder that has the files of a release archive.
func TestChecklistOfTheGuard(t *testing.T) {
	t.Parallel()
	program := servertest.Build(t)
	server, err := pgx.ParseConfig(pgtest.Server(t).URL())
	require.NoError(t, err)
	admin, err := pgx.ConnectConfig(t.Context(), server)
	require.NoError(t, err)
	defer func() { _ = admin.Close(t.Context()) }()
	for statement := range strings.Lines("ALTER ROLE payonce_app RENAME TO of_the_tests\n" +
		strings.ReplaceAll(readSection(t, "going-live.md", "1. Create the database", "sql"), "…", "secret") +
		"CREATE ROLE my_service LOGIN PASSWORD 'secret'\nCREATE DATABASE shop OWNER payonce_owner") {
		run(t, admin, statement)
	}
	follow := func(database, script string) (folder, output string) {
		folder = t.TempDir()
		require.NoError(t, exec.CommandContext(t.Context(), "../../scripts/copy-release-files.sh", folder).Run())
		for name, role := range map[string]string{"owner": "payonce_owner", "service": "my_service"} {
			url := fmt.Sprintf("postgres://%s:secret@%s/%s",
				role, net.JoinHostPort(server.Host, strconv.Itoa(int(server.Port))), database)
			require.NoError(t, os.WriteFile(filepath.Join(folder, name+"-url.txt"), []byte(url), 0o600))
		}
		listen, err := freeport.Address(t.Context())
		require.NoError(t, err)
		probes, err := freeport.Address(t.Context())
		require.NoError(t, err)
		script = guidePrelude + openPages +
			strings.NewReplacer("127.0.0.1:8080", listen, "127.0.0.1:9465", probes).Replace(script)
		shell := exec.CommandContext(t.Context(), "bash", "-c", script)
		shell.Dir, shell.Env = folder, []string{
			"PATH=" + filepath.Dir(program) + ":" + os.Getenv("PATH"), "PAYONCE_LISTEN=" + listen,
		}
		printed, err := shell.CombinedOutput()
		require.NoError(t, err, "%s\n%s", script, printed)
		return folder, string(printed)
	}

	// The doctor also reports the test server's settings, such as fsync.
	checklist := strings.Replace(readSection(t, "deploy.md", "Going live with only the guard", "sh"),
		"payonce doctor", "payonce doctor || [ $? = 2 ]", 1)
	folder, printed := follow("shop", checklist+`
		psql "$(cat service-url.txt)" -c "SELECT guard.claim('17', 'k', 'POST /pay', sha256(''), '1 ms')" \
			-c 'SELECT * FROM guard.next_doubt()'
		open_pages 'key?scope=17&key=k' upkeep
		await 'curl -s 127.0.0.1:9465/metrics | grep "^payonce_keys_without_note_oldest_age_seconds .*[1-9]"'`)
	require.Contains(t, printed, "<h1>Key k</h1>")
	require.Contains(t, printed, "role my_service")
	require.NotRegexp(t, "grants|check_failed|installation_faulty", printed)
	for _, named := range []string{
		"docs/charged-but-no-order.md", "docs/charged-but-no-order.zh-CN.md", "deploy/console/kubernetes.yaml",
	} {
		require.FileExists(t, filepath.Join(folder, named))
	}

	unit, err := os.ReadFile(filepath.Join(folder, "deploy/console/payonce-console.service"))
	require.NoError(t, err)
	// Run the unit's own command and variables, with this folder in place of systemd's for credentials.
	var started string
	for _, setting := range regexp.MustCompile(`(?m)^Environment=(.*)$`).FindAllStringSubmatch(string(unit), -1) {
		started += strings.ReplaceAll(setting[1], "%d", folder) + " "
	}
	started += regexp.MustCompile(`(?m)^ExecStart=/usr/local/bin/(.*):8090$`).FindStringSubmatch(string(unit))[1]
	_, printed = follow("shop", "cp "+folder+"/console-password.txt .\n"+started+":8080 &\nopen_pages keys")
	require.Contains(t, printed, "<h1>Keys</h1>")
}
