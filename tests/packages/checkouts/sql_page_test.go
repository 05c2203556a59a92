//go:build slow

package checkouts

import (
	"crypto/rand"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// The webhook recipe of docs/jobs.md, after a receiver with the default TTL has credited some payments.
func TestLateWebhooksCreditNothing(t *testing.T) {
	t.Parallel()
	page := readFile(t, "docs/jobs.md")
	d := newDatabase(t, `CREATE TABLE orders (id text PRIMARY KEY, paid_at timestamptz, credits int DEFAULT 0);
		CREATE FUNCTION count_credit() RETURNS trigger LANGUAGE plpgsql AS
		'BEGIN NEW.credits := OLD.credits + 1; RETURN NEW; END';
		CREATE TRIGGER count_credit BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION count_credit();
		INSERT INTO orders VALUES ('purged'), ('expired'), ('stored'), ('new')`)
	deliver := func(order string) (isFirst string) {
		psql := exec.CommandContext(t.Context(), "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-d", d.url,
			"-v", "trade_no=trade-"+order, "-v", "out_trade_no="+order, "-c", "SET search_path = public", "-f", "-")
		psql.Stdin = strings.NewReader(joinBlocks(t, page, "webhook", "sql") + `\echo :is_first`)
		output, err := psql.CombinedOutput()
		require.NoError(t, err, "%s", output)
		return strings.TrimSpace(string(output))
	}
	for _, order := range []string{"purged", "expired", "stored"} {
		d.exec(t, `UPDATE orders SET paid_at = now()
			WHERE id = $1 AND guard.once('shop:webhook:alipay', 'trade-' || id, '30 days')`, order)
		if order != "stored" {
			d.ageAllKeys(t, "31 days")
		}
		if order == "purged" {
			d.exec(t, "CALL guard.purge()")
		}
	}
	d.exec(t, `SELECT guard.once('shop:webhook:stripe', 'other scope', '60 days'),
		guard.claim('shop:webhook:alipay', 'request', 'POST /', sha256(''))`)
	require.Equal(t, "t", deliver("new"))
	d.exec(t, joinBlocks(t, page, "extend keys", "sql"))

	d.ageAllKeys(t, "400 days")
	require.ElementsMatch(t, []string{"trade-expired", "trade-stored", "trade-new"},
		d.list(t, "SELECT key FROM guard.idempotency_keys WHERE expires_at > now()"))
	d.exec(t, "CALL guard.purge()")
	for order, isFirst := range map[string]string{"purged": "t", "expired": "f", "stored": "f", "new": "f"} {
		require.Equal(t, isFirst, deliver(order), order)
	}
	require.Equal(t, []string{"1", "1", "1", "1"}, d.list(t, "SELECT credits::text FROM orders"))
}

// What docs/roles.md says about two services, and about another application that is a member of payonce_app.
func TestServicesShareAGuardUntilItsDatabaseIsClosed(t *testing.T) {
	t.Parallel()
	d := newDatabase(t, "")
	address, err := url.Parse(d.url)
	require.NoError(t, err)
	createRole := func(grant string) (name, roleURL string) {
		name, login := "role_"+strings.ToLower(rand.Text()), *address
		d.exec(t, "CREATE ROLE "+name+" LOGIN PASSWORD 'test'; "+strings.ReplaceAll(grant, "$role", name))
		login.User = url.UserPassword(name, "test")
		return name, login.String()
	}
	once := func(roleURL, scope string) string {
		conn, err := pgx.Connect(t.Context(), roleURL)
		if err != nil {
			require.ErrorContains(t, err, "permission denied for database")
			return "refused"
		}
		defer func() { _ = conn.Close(t.Context()) }()
		return database{conn: conn}.list(t, "SELECT guard.once($1, 'evt_1')::text", scope)[0]
	}
	const grantAccess = "SELECT guard.grant_access('$role')"
	shop, shopURL := createRole(grantAccess)
	_, billingURL := createRole(grantAccess)
	blog, blogURL := createRole("GRANT payonce_app TO $role")
	require.Equal(t, []string{"false"}, d.list(t, "SELECT has_schema_privilege($1, 'guard', 'USAGE')::text", blog))
	d.exec(t, "SELECT guard.grant_access('payonce_app')") // as an earlier installation has it
	require.Equal(t, "true", once(shopURL, "webhook:stripe"))
	require.Equal(t, "false", once(billingURL, "webhook:stripe"))
	require.Equal(t, "true", once(billingURL, "billing:webhook:stripe"))
	require.Equal(t, "false", once(blogURL, "webhook:stripe"))

	d.exec(t, strings.NewReplacer("DATABASE payonce", "DATABASE "+pgx.Identifier{address.Path[1:]}.Sanitize(),
		"payonce_server", shop).Replace(joinBlocks(t, readFile(t, "docs/roles.md"), "close database", "sql")))
	require.Equal(t, "true", once(shopURL, "shop:webhook:stripe"))
	require.Equal(t, "refused", once(blogURL, "webhook:stripe"))
	require.Equal(t, "refused", once(billingURL, "webhook:stripe"), "grant_access gives no CONNECT")
}
