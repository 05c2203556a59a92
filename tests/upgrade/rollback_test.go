//go:build slow

package upgrade

import (
	"crypto/rand"
	"encoding/json"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// createOwnedDatabase returns an empty database whose URL is that of an owner who is no superuser.
func createOwnedDatabase(t *testing.T) *pgtest.DB {
	db, owner := pgtest.Empty(t), "owner_"+strings.ToLower(rand.Text())
	conn := db.Conn(t)
	pgtest.RunScript(t, conn, "CREATE ROLE "+owner+" LOGIN PASSWORD 'owner';"+
		"ALTER DATABASE "+conn.Config().Database+" OWNER TO "+owner)
	address, err := url.Parse(db.URL)
	require.NoError(t, err)
	address.User = url.UserPassword(owner, "owner")
	return &pgtest.DB{URL: address.String(), AppURL: db.AppURL}
}

// deployment replaces two servers and their SQL functions under traffic. Server 0 gets the providers' webhooks.
type deployment struct {
	*traffic

	oldFunctions, newFunctions []string
}

func startDeployment(t *testing.T, db *pgtest.DB, older, newer, prefix string) *deployment {
	d := &deployment{traffic: startTraffic(startRolling(t, db, older, newer, prefix))}
	d.oldFunctions = d.readFunctions()
	d.handOver(true)
	return d
}

func (d *deployment) readFunctions() []string {
	conn := d.db.Conn(d.t)
	defer func() { _ = conn.Close(d.t.Context()) }()
	return queryStrings(d.t, conn, `SELECT p.oid::regprocedure || md5(pg_get_functiondef(p.oid) || p.proacl::text)
		FROM pg_proc AS p WHERE p.pronamespace IN ('guard'::regnamespace, 'payments'::regnamespace) ORDER BY 1`)
}

// tryPrinted runs a command of the manual, in a folder that has both programs and the owner's URL.
func (d *deployment) tryPrinted(mark string) (string, error) {
	page, err := os.ReadFile("../../docs/upgrading.md")
	require.NoError(d.t, err)
	var script string
	for _, name := range []string{"connect", mark} {
		block := regexp.MustCompile("(?s)<!-- " + name + " -->\\s*```sh(.*?)```").FindSubmatch(page)
		require.NotNil(d.t, block, name)
		script += string(block[1])
	}
	shell := exec.CommandContext(d.t.Context(), "sh", "-ec", script)
	shell.Dir, shell.Env = d.t.TempDir(), append(os.Environ(), "PAYONCE_DATABASE_URL_FILE=server-url.txt")
	require.NoError(d.t, os.WriteFile(filepath.Join(shell.Dir, "owner-url.txt"), []byte(d.db.URL+"\n"), 0o600))
	for name, program := range map[string]string{"new": d.newer, "previous": d.released} {
		require.NoError(d.t, os.Symlink(filepath.Dir(program), filepath.Join(shell.Dir, name)))
	}
	output, err := shell.CombinedOutput()
	return string(output), err
}

func (d *deployment) runPrinted(mark string) string {
	output, err := d.tryPrinted(mark)
	require.NoError(d.t, err, output)
	return output
}

// findsOldFunctions runs a doctor of the manual. It always fails here, because the test servers have fsync off.
func (d *deployment) findsOldFunctions(mark string) bool {
	output, _ := d.tryPrinted(mark)
	require.Contains(d.t, output, "fsync", "the doctor has examined the database")
	return strings.Contains(output, "functions_old")
}

func (d *deployment) restart(server int, program string, flags ...string) {
	d.t.Helper()
	require.NoError(d.t, d.running[server].Stop())
	require.NoError(d.t, d.start(server, program, flags...))
}

func (d *deployment) examine(program string) []string { return examine(d.t, d.db, program) }

// examine returns the code and severity of the doctor's findings about what is installed.
func examine(t *testing.T, db *pgtest.DB, program string) (found []string) {
	t.Helper()
	// The doctor always fails here, because the test servers have fsync off.
	output, _ := exec.CommandContext(t.Context(), program, "doctor", "--json", "--database-url", db.AppURL).Output()
	var report struct {
		Findings []struct{ Code, Severity string }
	}
	require.NoError(t, json.Unmarshal(output, &report), "%s", output)
	for _, finding := range report.Findings {
		subject, _, _ := strings.Cut(finding.Code, "_")
		if slices.Contains(strings.Fields("check schema release functions index guard grants role requests"), subject) {
			found = append(found, finding.Code+" "+finding.Severity)
		}
	}
	return found
}

// upgrade leaves server 0 on the older release.
func (d *deployment) upgrade() {
	d.runPrinted("upgrade")
	require.False(d.t, d.findsOldFunctions("check"))
	d.newFunctions = d.readFunctions()
	require.NotEqual(d.t, d.oldFunctions, d.newFunctions)
	require.Empty(d.t, d.examine(d.newer))
	d.restart(1, d.newer)
	d.handOver(true)
}

func (d *deployment) upgradeAgain() {
	d.restart(0, d.newer, "--auto-migrate")
	d.restart(1, d.newer)
	require.Equal(d.t, d.newFunctions, d.readFunctions())
	require.Empty(d.t, d.examine(d.newer))
	d.handOver(false)
	d.stop()
	sales, entries := d.requireSales(), 0
	for _, s := range sales {
		entries += 1 + int(min(s.refunded, 1))
	}
	require.Len(d.t, d.simulator.Ledger(), entries, "no money moved for anything else")
	d.t.Logf("%d orders, %d entries in the ledger, %d responses, of which %d asked for a retry",
		len(sales), entries, d.answers.Load(), d.busy.Load())
}
