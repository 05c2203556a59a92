//go:build slow

package drills

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/tier"
)

// neighbors are an administrator's extensions, one of them in a schema of its own, and an application's table.
const neighbors = `
	CREATE EXTENSION pg_stat_statements;
	CREATE EXTENSION postgres_fdw;
	CREATE SCHEMA extensions;
	CREATE EXTENSION pgcrypto SCHEMA extensions;
	CREATE EXTENSION citext;
	SET ROLE payonce_owner;
	CREATE TABLE public.customers (email citext PRIMARY KEY);
	INSERT INTO public.customers VALUES ('Ann@example.com');`

// formatRunbook returns one command block of docs/failover.md, after the commands with which that page begins.
func formatRunbook(t *testing.T, heading string, block int) string {
	start := regexp.MustCompile("`(unset [^`]+)`").FindStringSubmatch(readFile(t, root+"docs/failover.md"))
	require.NotNil(t, start)
	return start[1] + "\n" + readBlocks(t, "failover.md", heading, "sh")[block]
}

func TestBackupRestoresOnANewServer(t *testing.T) {
	t.Parallel()
	in := install(t)
	original := in.db
	original.query(neighbors)
	in.restart()
	sold := in.sellAtEach("old")
	backUp, restore := formatRunbook(t, "Taking a backup", 0), formatRunbook(t, "Restoring a dump", 0)
	in.run(strings.Replace(backUp, "--extension=plpgsql", "--extension=plpgsql --extension=citext", 1))
	good := in.read("payonce.dump")
	output, err := in.try(strings.Replace(backUp, "--extension=plpgsql", "", 1))
	require.Error(t, err)
	require.Contains(t, output, "row-level security")
	require.True(t, good == in.read("payonce.dump"), "a failed dump has replaced the backup")

	in.moveToNewServer()
	in.run(restore)
	in.requireRestored(sold)
	in.stop()
	in.db.query(readBlocks(t, "failover.md", "Restoring a dump", "sql")[0])
	in.run(formatRunbook(t, "Restoring a dump", 1))
	in.expireKey("pay-old-alipay")
	in.db.runPurgeJob()
	require.Equal(t, "0", in.db.query(countExpired))
	requireOtherRolesConnect(t, in.db)

	if !tier.Includes(false) {
		return
	}
	asSuperuser := func(db *cluster, script string) string {
		return strings.Replace(script, "$(cat owner-url.txt)", db.formatURL(admin, "payonce"), 1)
	}
	t.Log("The dump leaves citext out, and an administrator creates it.")
	in.pointAt(original)
	in.run(backUp)
	in.moveToNewServer()
	output, err = in.try(restore)
	require.Error(t, err)
	require.Contains(t, output, "citext")
	in.db.query("CREATE EXTENSION citext")
	in.run(restore)
	in.requireRestored(sold)

	t.Log("A superuser's dump has all extensions.")
	in.run(asSuperuser(original, strings.Replace(backUp, "--extension=plpgsql", "", 1)))
	in.moveToNewServer()
	in.db.query("CREATE EXTENSION citext")
	in.run(formatRunbook(t, "A dump that contains extensions", 0))
	in.requireRestored(sold)

	t.Log("Another role owns the application's table.")
	original.query("CREATE ROLE shop; ALTER TABLE public.customers OWNER TO shop")
	in.run(asSuperuser(original, strings.Replace(backUp, "--extension=plpgsql", "--extension=citext", 1)))
	in.moveToNewServer()
	in.db.query("CREATE ROLE shop")
	in.run(asSuperuser(in.db, strings.Replace(restore, "--no-owner", "", 1)))
	in.requireRestored(sold)
	require.Equal(t, "shop", in.db.query("SELECT tableowner FROM pg_tables WHERE tablename = 'customers'"))
}

const countExpired = "SELECT count(*) FROM guard.idempotency_keys WHERE expires_at < now()"

func (in *installation) moveToNewServer() {
	in.stop()
	in.pointAt(startCluster(in.t, "").runChecklistStep())
}

func (in *installation) expireKey(key string) {
	require.Equal(in.t, key, in.db.query(`
		UPDATE guard.idempotency_keys SET expires_at = now() - interval '1 hour', lease_until = now() - interval '1 hour'
		 WHERE key = '`+key+`' RETURNING key`))
}

// requireRestored starts the server. The orders and the application's table must be back, and the server must purge.
func (in *installation) requireRestored(sold map[string]string) {
	t := in.t
	require.Contains(t, in.run("payonce recover"), "A recovery window has been open")
	require.Equal(t, "1", in.db.query("SELECT count(*) FROM public.customers WHERE email = 'ann@EXAMPLE.com'"))
	in.restart()
	in.requireKept("old", sold)
	in.requireLedger(1, 0)
	in.expireKey("pay-old-stripe")
	in.restart()
	await(t, "the server's purge", func() bool { return in.db.query(countExpired) == "0" })
}
