package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func writeOrders(t *testing.T, content string) string {
	t.Helper()
	path := t.TempDir() + "/orders.txt"
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestRecoverOpensAndEndsAWindow(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	require.NoError(t, apikeys.Store(t.Context(), db.Pool(t), "sk_test_shop", "shop", ""))
	orders := writeOrders(t, "a\nb\na\n")
	for _, step := range []struct {
		args string
		code int
		want string
	}{
		{"--since yesterday", exitFailed, "within the past year"},
		{"--since -1h", exitFailed, "within the past year"},
		{"--automatic maybe", exitFailed, "on or off"},
		{"--end --dry-run", exitFailed, "none of the others"},
		{"--dry-run", exitFailed, "needs --since or --orders"},
		{"--orders " + orders, exitFailed, "add --since"},
		{"--orders " + orders, exitFailed, `no orders to compare the file with; check that its IDs look like "a"`},
		{"--orders " + writeOrders(t, `["1001",]`), exitFailed, "--orders: line 1 is not valid JSON"},
		{"--since 1h --merchant typo --orders " + orders, exitFailed, "needs --merchant"},
		{"", 0, "No recovery window is open"},
		{"--since 1h --orders " + orders, 0, "0 checked, 2 waiting. No server"},
		{"--wait 1ms", exitFound, "still waiting"},
		{"--wait 1ms", exitFound, "shop/b"},
		{"--end", exitRefused, "not confirmed"},
		{"--json", 0, `"ended_at": null`},
		{"", 0, "API key revocations"},
		{"", 0, "Repeat imports of another system's charges"},
		{"", 0, "record repayments"},
		{"", 0, "erasures"},
		{"", 0, "run payonce recover --end now"},
		{"--force", exitFailed, "needs --end"},
		{"--end --yes", 0, "declared harmless"},
		{"--since 1h", 0, "has been open"},
		{"--since 1h", 0, "has been open"},
		{"--end --yes", 0, "took over an earlier window"},
		{"", 0, "can now debit the buyer twice.\nTo open it again, run: payonce recover --since 20"},
		{"--json", 0, `"verdict": "took_over"`},
		{"--automatic off", 0, "The last one ended"},
		{"", 0, "Automatic recovery is off"},
	} {
		text, code := command(t, "no\n", append([]string{"recover", "--database-url", db.URL}, strings.Fields(step.args)...)...)
		require.Equal(t, step.code, code, text)
		require.Contains(t, text, step.want, step.args)
		require.False(t, strings.Contains(text, "declared harmless") && strings.Contains(text, "ended early"), text)
	}
}

func TestRecoverNamesWhatIsOutstandingAndWarnsOfStrangeIDs(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	require.NoError(t, apikeys.Store(t.Context(), db.Pool(t), "sk_test_shop", "shop", ""))
	_, err := db.Conn(t).Exec(t.Context(), `
		SELECT payments.create_order('shop', 'k', 'p', sha256('a'), 'order-1001', 100, 'CNY', '{}', 201, NULL, NULL);
		SELECT payments.claim_list(detected_at, 'stripe', 'shop', true, 'server', '1 minute'),
		       payments.report_list(detected_at, 'stripe', 'shop', 'server', 'failed', '0', 'the key has expired'),
		       payments.record_lookup('shop', 'order-1001', detected_at, '{wechat}', 'SIGN_ERROR')
		  FROM payments.open_recovery(now())`)
	require.NoError(t, err)
	for ids, warned := range map[string]bool{"order-998\n": false, "4200001234202612250000001234\n": true} {
		text, code := command(t, "", "recover", "--database-url", db.URL, "--orders", writeOrders(t, ids))
		require.Zero(t, code, text)
		require.Regexp(t, `shop +stripe +event list +the key has expired\nshop +wechat +orders: 1 +SIGN_ERROR`, text)
		require.Contains(t, text, "unread event lists: stripe")
		require.Equal(t, warned, strings.Contains(text, "looks like"), text)
	}
}

func TestRecoverEndNeedsForceAgainstProofOfALoss(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	_, err := db.Conn(t).Exec(t.Context(), `SELECT payments.open_recovery(now())`)
	require.NoError(t, err)
	text, code := command(t, "no\n", "recover", "--database-url", db.URL, "--end")
	require.Equal(t, exitRefused, code, text)
	require.Contains(t, text, "This declares that nothing was lost")

	_, err = db.Conn(t).Exec(t.Context(), `UPDATE payments.recoveries SET verdict = 'missed_commit' WHERE ended_at IS NULL`)
	require.NoError(t, err)
	text, _ = command(t, "", "recover", "--database-url", db.URL)
	require.NotContains(t, text, "recover --end")
	for _, flag := range []string{"--yes", "--force"} {
		text, code = command(t, "no\n", "recover", "--database-url", db.URL, "--end", flag)
		require.Equal(t, exitRefused, code, text)
		require.Contains(t, text, "Commits were lost")
		require.Equal(t, "1", one(t, db.Conn(t), countOpenWindows))
	}
	text, code = command(t, "yes\n", "recover", "--database-url", db.URL, "--end", "--force")
	require.Zero(t, code, text)
	require.Contains(t, text, "To open it again")
	require.Equal(t, "0", one(t, db.Conn(t), countOpenWindows))
}

const countOpenWindows = `SELECT count(*)::text FROM payments.recoveries WHERE ended_at IS NULL`

func TestRecoverEndLeavesTheWindowOpenAfterAnAdoption(t *testing.T) {
	t.Parallel()
	// A charge is "adopted" when the database has lost it and payonce recreates it from the provider's data. That is
	// evidence of lost commits, so `recover --end` must leave the recovery window open. The statuses test two paths:
	//  - succeeded: the recovery report lists the charge, so the command refuses at once.
	//  - pending: the report omits it. The command ends the window, learns of the loss from EndRecovery, and reopens it.
	for _, status := range []string{"succeeded", "pending"} {
		db := pgtest.New(t)
		_, err := db.Conn(t).Exec(t.Context(), `
			SELECT payments.start_charge('shop', 'k', 'p', sha256('a'), 'o', 'ch_1', 'stripe', 100, 'USD', 'o', 'o-', true);
			UPDATE payments.movements SET status = '`+status+`', origin = 'adopted';
			SELECT payments.open_recovery(now() - interval '1 hour');
			SELECT payments.write_journal(m, 'charge_adopted') FROM payments.movements AS m`)
		require.NoError(t, err)
		text, code := command(t, "", "recover", "--database-url", db.URL, "--end", "--yes")
		require.Equal(t, exitRefused, code, text)
		require.Contains(t, text, "add --force")
		require.Equal(t, "1", one(t, db.Conn(t), countOpenWindows))
	}
}

func TestRecoveryProgressNamesEveryUnreadList(t *testing.T) {
	t.Parallel()
	window := operator.RecoveryWindow{Outstanding: []operator.Outstanding{
		{Provider: "alipay"}, {Provider: "stripe"}, {Provider: "stripe", Merchant: "shop"}, {Provider: "wechat", Orders: 1},
	}}
	require.Contains(t, describeProgress(&window), "unread event lists: alipay, stripe.")
}
