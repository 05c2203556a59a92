//go:build slow

package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/testenv"
	"github.com/payonce/payonce/internal/testkit/tier"
)

// statesSQL lists the states of orders, cases, keys and other records that occur in a release's database dump.
const statesSQL = `
SELECT 'order ' || status FROM payments.orders
UNION SELECT 'case ' || kind || CASE WHEN resolved_at IS NULL THEN '' ELSE ' resolved' END FROM payments.cases
UNION SELECT 'key ' || CASE WHEN completed_at IS NULL THEN 'open' ELSE 'completed' END FROM guard.idempotency_keys
UNION SELECT 'notification' FROM guard.idempotency_keys WHERE scope = 'webhook'
UNION SELECT 'stock ' || stock FROM payments.order_items
UNION SELECT 'message ' || CASE WHEN delivered_at IS NULL THEN 'waiting' ELSE 'delivered' END FROM payments.outbox
UNION SELECT 'api key ' || CASE WHEN revoked_at IS NULL THEN 'in use' ELSE 'revoked' END FROM payments.api_keys
UNION SELECT 'ended by a person: ' || action FROM guard.operator_log `

// waitingWebhooksSQL lists the IDs of the undelivered merchant webhooks in a release's dump. It leaves out the order
// "listed", whose merchant has no webhook endpoint in these tests.
const waitingWebhooksSQL = `
SELECT kind || ':' || CASE WHEN kind = 'recovery_started' THEN (to_jsonb(e) ->> 'merchant') || '/' ELSE '' END || coalesce(nullif(reference, ''), order_id)
  FROM payments.outbox AS e
 WHERE delivered_at IS NULL AND to_jsonb(e) ->> 'withdrawn_at' IS NULL AND order_id <> 'listed'`

// columnsSince18 lists data that an upgrade must not change, in dumps of schema 18 or later. Each map key is a table
// with an optional WHERE clause, and the dump must contain such rows. The map value names the columns to compare.
var columnsSince18 = map[string]string{
	"guard.idempotency_keys WHERE has_effects":           "key, claim_token",
	"payments.movements":                                 "movement_id, origin, request_state, key_hash, parameter_hash, subject, reason",
	"payments.movements WHERE stalled_since IS NOT NULL": "movement_id, stalled_since",
	"payments.orders WHERE reserved_until IS NOT NULL":   "order_id, reserved_until",
	"payments.installation WHERE policy IS NOT NULL":     "policy",
	"payments.statement_leftovers":                       "line_id, state, amount",
	"payments.statement_signoffs":                        "month, provider, signed_off, actor",
	"payments.summaries":                                 "merchant, period, status, attempts, amount",
	"payments.search_terms":                              "order_id, term",
	"payments.late_changes":                              "order_id, reindex",
	"payments.servers":                                   "server_id, beat_at",
	"payments.recovery_lists WHERE NOT is_read":          "provider, since, error",
	"payments.order_lookups WHERE error IS NOT NULL":     "order_id, unchecked",
}

// columnsSince26 is like columnsSince18, for dumps of schema 26 or later.
var columnsSince26 = map[string]string{
	"guard.idempotency_keys WHERE app_schema IS NOT NULL AND completed_at IS NOT NULL": "key, app_schema, claim_token, response_headers, expires_at",
	"guard.idempotency_keys WHERE app_schema IS NOT NULL AND has_effects":              "key, app_schema, claim_token, lease_until",
	"guard.operator_log WHERE action = 'forget'":                                       "scope, key, actor",
	"payments.movements WHERE saved_method <> ''":                                      "movement_id, saved_method",
	"payments.movements WHERE needs_buyer":                                             "movement_id, failure_advice",
	"payments.movements WHERE method = 'codepay' AND status = 'succeeded'":             "movement_id, trade_no",
	"payments.movements WHERE reversal_sent_at IS NOT NULL AND status = 'pending'":     "movement_id, reversal_sent_at",
	"payments.movements WHERE submitted":                                               "movement_id, status",
	"payments.movements WHERE origin = 'manual' AND status = 'succeeded'":              "movement_id, number, amount",
	"payments.movements WHERE origin = 'manual' AND status = 'failed'":                 "movement_id, number, amount",
	"payments.provider_ids":                                                            "provider_id, merchant, charge_id",
	"payments.statement_lines WHERE agreed_fee IS NOT NULL":                            "line_id, agreed_fee",
	"payments.statement_signoffs WHERE figures IS NOT NULL":                            "month, figures, figures_at",
	"payments.recoveries WHERE verdict = 'harmless'":                                   "detected_at, verdict",
	"payments.recoveries WHERE verdict = 'adopted'":                                    "detected_at, verdict",
	"payments.deferred_erasures":                                                       "order_id, merchant, stored_at",
}

// columnsSince27 is like columnsSince18, for dumps of schema 27 or later.
var columnsSince27 = map[string]string{
	"guard.idempotency_keys WHERE key = 'job-done' AND completed_at IS NOT NULL": "request_path, expires_at",
	"guard.idempotency_keys WHERE key = 'job-running' AND completed_at IS NULL":  "claim_token, lease_until",
	"payments.movements WHERE rejection_holds_at IS NOT NULL":                    "movement_id, rejection_holds_at",
	"payments.cases WHERE kind = 'bank_inquiry' AND order_id = 'inquired'":       "case_id, detail",
}

// columnsSince29 is like columnsSince18, for dumps of schema 29 or later.
var columnsSince29 = map[string]string{
	"guard.idempotency_keys WHERE note IS NOT NULL AND completed_at IS NULL":  "key, note, deadline, due_at",
	"guard.idempotency_keys WHERE note IS NOT NULL AND response_status = 402": "key, note, deadline, due_at",
	"guard.idempotency_keys WHERE lookups > 0":                                "key, lookups, due_at",
	"guard.idempotency_keys WHERE verdict = 'paid' AND note IS NOT NULL":      "key, note, due_at, expires_at",
	"guard.idempotency_keys WHERE verdict = 'paid' AND note IS NULL":          "key, expires_at",
	"guard.idempotency_keys WHERE verdict = 'unpaid'":                         "key, note, due_at",
	"guard.idempotency_keys WHERE verdict = 'closed'":                         "key, note, due_at",
	"guard.idempotency_keys WHERE abandoned_fence IS NOT NULL":                "key, abandoned_fence",
	"guard.renewals": "scope, key, fence, lease_until",
	"guard.dropped_doubts WHERE reason = 'covered'":          "key, fence, request_hash, first_attempt_at",
	"guard.dropped_doubts WHERE reason = 'overwritten'":      "key, fence, request_hash, first_attempt_at",
	"guard.dropped_doubts WHERE reason = 'purged'":           "key, fence, request_hash, dropped_at",
	"guard.operator_log WHERE action = 'erase_note'":         "scope, key, actor",
	"payments.movements WHERE reinstated > 0":                "movement_id, amount, reinstated",
	"payments.outbox WHERE kind = 'dispute_reduced'":         "order_id, reference",
	"payments.dispute_checks WHERE listed_until IS NOT NULL": "account, provider, began_at, listed_until",
}

// columnsSince32 is like columnsSince18, for dumps of schema 32 or later.
var columnsSince32 = map[string]string{
	"guard.idempotency_keys WHERE key = '7' AND completed_at IS NOT NULL":  "key, request_hash, expires_at",
	"guard.idempotency_keys WHERE key = '8' AND completed_at IS NULL":      "key, request_hash, lease_until",
	"guard.operator_log WHERE note IS NOT NULL":                            "key, request_path, request_hash, note",
	"payments.movements WHERE unused AND number = movement_id":             "movement_id, failure_kind, spent",
	"payments.movements WHERE unused AND number <> movement_id":            "movement_id, failure_kind",
	"payments.orders WHERE refused_at IS NOT NULL AND status = 'closed'":   "order_id, refused_at",
	"payments.orders WHERE refused_at IS NOT NULL AND status = 'refunded'": "order_id, refused_at",
	"payments.refusals WHERE tries = 0 AND order_id = 'refused-waiting'":   "order_id, due_at",
	"payments.refusals WHERE tries = 1 AND due_at IS NOT NULL":             "order_id, refund_id, paused_until",
	"payments.cases WHERE kind = 'refusal_blocked' AND charge_id <> ''":    "case_id, detail",
	"payments.outbox WHERE kind = 'order_deliverable'":                     "order_id, reference",
	"payments.order_lookups WHERE listed_for IS NOT NULL":                  "order_id, listed_for",
	"payments.dispute_checks WHERE completed_at IS NOT NULL":               "account, provider, completed_at",
}

// columnsSince36 is like columnsSince18, for dumps of schema 36 or later.
var columnsSince36 = map[string]string{
	"guard.upgrades WHERE from_version = 17":                                "from_version, upgraded_at",
	"guard.idempotency_keys WHERE key = '5,5' AND completed_at IS NOT NULL": "key, request_hash, expires_at",
	"guard.idempotency_keys WHERE key = '6,6' AND completed_at IS NULL":     "key, request_hash, lease_until",
	"payments.movements WHERE paid_at IS NOT NULL":                          "movement_id, paid_at",
	"payments.cases WHERE kind = 'order_held' AND resolved_at IS NULL":      "case_id, order_id, detail",
	"payments.cases WHERE kind = 'order_held' AND resolved_at IS NOT NULL":  "case_id, order_id, detail, reason",
	"payments.orders WHERE uneventful AND NOT adopted":                      "order_id, lane",
	"payments.orders WHERE NOT uneventful AND NOT adopted":                  "order_id, lane",
}

// columnsSinceRevision1 is like columnsSince18, for dumps of 0.10.0 or later.
var columnsSinceRevision1 = map[string]string{
	"payments.cases WHERE kind = 'refund_failed' AND order_id = 'refused-for-good'":      "case_id, detail - 'provider'",
	"payments.cases WHERE kind = 'paid_after_close' AND detail ->> 'cause' = 'refunded'": "case_id, detail",
}

// columnsSinceRevision2 is like columnsSince18, for dumps of 0.11.0 or later.
var columnsSinceRevision2 = map[string]string{
	"payments.cases WHERE kind = 'refund_stuck' AND order_id = 'long-pending'": "case_id, detail",
}

// columnsSince43 is like columnsSince18, for dumps of schema 43 or later.
var columnsSince43 = map[string]string{
	"guard.operator_log WHERE downstream_key IS NOT NULL":                     "key, downstream_key",
	"payments.movements WHERE destination = 'merchant'":                       "movement_id, destination",
	"payments.movements WHERE destination = 'waiting'":                        "movement_id, destination",
	"payments.movements WHERE promised > 0 AND origin = 'client'":             "movement_id, promised",
	"payments.movements WHERE origin = 'imported_paid'":                       "movement_id, status, paid_at",
	"payments.movements WHERE origin = 'imported_unpaid'":                     "movement_id, status",
	"payments.cases WHERE order_id = 'written-off' AND written_off = 300":     "case_id, written_off",
	"payments.returns WHERE order_id = 'written-off-reopened' AND owed = 300": "charge_id, promised, owed",
	"payments.returns WHERE order_id = 'unconfirmed'":                         "charge_id, hold",
	"payments.returns WHERE order_id = 'held-delivered'":                      "charge_id, promised, hold, released",
	"payments.returns WHERE refusal = 'automatic'":                            "charge_id, refusal, tries",
}

// casesSince43 are the cases of money that has no movement in 0.12.0, and a write-off that a refund followed.
var casesSince43 = []string{
	"less-stripe amount_mismatch", "less-stripe-resolved amount_mismatch resolved",
	"less-alipay amount_mismatch", "less-alipay-resolved amount_mismatch resolved", "short-transfer amount_mismatch",
	"halfpaid amount_mismatch", "halfpaidresolved amount_mismatch resolved",
	"no-such-order unknown_order", "paid-earlier earlier_payment", "unsent unknown_payment",
	"statement-refund unknown_refund", "statement-refund-resolved unknown_refund resolved",
	"differsdisputed disputed", "chargebackresolved disputed resolved", "written-off-refunded refund_failed resolved",
}

// listKeptColumns returns the entries of the columnsSince maps that apply to a release.
func listKeptColumns(release Release) map[string]string {
	kept := map[string]string{}
	since := map[int]map[string]string{
		18: columnsSince18, 26: columnsSince26, 27: columnsSince27, 29: columnsSince29, 32: columnsSince32,
		36: columnsSince36, 43: columnsSince43,
	}
	for schema, columns := range since {
		if release.Schema >= schema {
			maps.Copy(kept, columns)
		}
	}
	if release.Revision >= 1 {
		maps.Copy(kept, columnsSinceRevision1)
	}
	if release.Revision >= 2 {
		maps.Copy(kept, columnsSinceRevision2)
	}
	if release.Schema > 32 { // Only 0.8.0 gave a charge's reference to another.
		delete(kept, "payments.movements WHERE unused AND number = movement_id")
	}
	return kept
}

// requireEveryState checks that a dump contains every state that the upgrade test is meant to cover.
func requireEveryState(t *testing.T, release Release, conn *pgx.Conn) {
	t.Helper()
	want := []string{
		"order pending", "order processing", "order paid", "order partially_refunded", "order refunded", "order closed",
		"charge processing", "charge pending", "charge succeeded", "charge failed refused", "charge failed unsent", "charge in_doubt",
		"refund processing", "refund pending", "refund succeeded", "refund failed refused", "refund failed unsent",
		"refund failed returned", "refund in_doubt",
		"case second_payment", "case amount_mismatch", "case unknown_order", "case unknown_charge", "case oversold",
		"case paid_after_close", "case refund_undelivered", "case refund_failed resolved",
		"key open", "key completed", "notification", "stock free", "stock reserved", "stock taken",
		"message waiting", "message delivered", "api key in use", "api key revoked", "ended by a person: release",
	}
	more := `UNION SELECT concat_ws(' ', 'charge', status, failure_kind) FROM payments.charges
		UNION SELECT concat_ws(' ', 'refund', status, failure_kind) FROM payments.refunds`
	if release.Schema >= 7 {
		more = `UNION SELECT concat_ws(' ', kind, status, failure_kind) FROM payments.movements
			UNION SELECT concat_ws(' ', provider, kind, status) FROM payments.movements
			UNION SELECT provider || ' statement' FROM payments.statement_lines
			UNION SELECT 'case ' || kind FROM payments.cases`
		want = append(want, "charge failed closed", "stripe dispute pending", "stripe dispute succeeded", "stripe dispute failed")
		// Releases up to schema 26 lack the kind bank_inquiry, so columnsSince27 expects it instead.
		kinds := "payments.case_kinds()"
		if release.Schema >= 43 {
			kinds = "payments.list_case_kinds(NULL)"
		}
		want = append(want, queryStrings(t, conn,
			"SELECT 'case ' || k FROM unnest("+kinds+") AS k WHERE k NOT IN ('refund_failed', 'bank_inquiry')")...)
		for provider := range currencies {
			for _, state := range []string{
				"charge processing", "charge pending", "charge in_doubt", "refund processing", "refund in_doubt", "refund failed", "statement",
			} {
				want = append(want, provider+" "+state)
			}
		}
	}
	if release.Schema >= 12 {
		more += ` UNION SELECT 'listed merchant' FROM payments.orders WHERE listed
			UNION SELECT 'metadata' FROM payments.orders WHERE metadata IS NOT NULL
			UNION SELECT 'event in the feed' FROM payments.outbox WHERE feed_position IS NOT NULL
			UNION SELECT 'recovery window' FROM payments.recoveries`
		want = append(want, "listed merchant", "metadata", "event in the feed", "recovery window")
	}
	if release.Schema >= 18 {
		more += ` UNION SELECT origin::text FROM payments.movements UNION SELECT request_state::text FROM payments.movements`
		want = append(want, "client", "automatic", "external", "adopted", "unsent", "in_flight", "settled")
	}
	if release.Schema >= 43 {
		more += ` UNION SELECT concat_ws(' ', order_id, kind, CASE WHEN resolved_at IS NOT NULL THEN 'resolved' END)
			FROM payments.cases`
		want = append(want, casesSince43...)
	}
	for rows := range listKeptColumns(release) {
		more += " UNION SELECT $rows$" + rows + "$rows$ FROM " + rows
		want = append(want, rows)
	}
	if release.Schema >= 43 {
		more = strings.ReplaceAll(more, "FROM payments.refusals", "FROM payments.returns")
	}
	found := queryStrings(t, conn, statesSQL+more)
	require.Empty(t, slices.DeleteFunc(want, func(state string) bool { return slices.Contains(found, state) }), "missing in the dump")
}

// readContents lists stored values that no migration may change. It treats the order statuses processing and pending
// as equal, because migration 005 moved unpaid orders from one to the other. It leaves out the case order_held, which
// the upgrade opens.
func readContents(t *testing.T, release Release, conn *pgx.Conn) []string {
	t.Helper()
	sql := `SELECT (order_id, merchant, amount, currency, replace(status, 'processing', 'pending'), paid_charge_id)::text FROM payments.orders
		UNION ALL SELECT (order_id, sku, quantity, stock)::text FROM payments.order_items
		UNION ALL SELECT (order_id, event, at)::text FROM payments.journal WHERE event <> 'case_order_held'
		UNION ALL SELECT (case_id, kind, order_id, resolved_at)::text FROM payments.cases WHERE kind <> 'order_held'
		UNION ALL SELECT (scope, key, fence, md5(response_body))::text FROM guard.idempotency_keys`
	if release.Schema >= 7 {
		sql += ` UNION ALL SELECT (order_id, kind, provider, number, trade_no, amount)::text FROM payments.movements
			UNION ALL SELECT (day, provider, kind, amount, fee, difference)::text FROM payments.statement_lines
			UNION ALL SELECT (day, provider, currency, kind, entries, amount)::text FROM payments.statement_sums`
	}
	if release.Schema >= 12 {
		sql += ` UNION ALL SELECT (merchant, order_id, listed, metadata)::text FROM payments.orders
			UNION ALL SELECT (merchant, movement_id, account, status, metadata)::text FROM payments.movements
			UNION ALL SELECT (merchant, order_id, kind, reference, feed_position, snapshot)::text FROM payments.outbox
				WHERE NOT starts_with(reference, 'order_held:')
			UNION ALL SELECT (to_jsonb(i) - 'omits_voids')::text FROM payments.statement_imports AS i
			UNION ALL SELECT (detected_at, since, ended_at)::text FROM payments.recoveries
			UNION ALL SELECT installation_id FROM payments.installation`
	}
	for rows, columns := range listKeptColumns(release) {
		sql += " UNION ALL SELECT (" + columns + ")::text FROM " + rows
	}
	if queryStrings(t, conn, "SELECT (to_regclass('payments.returns') IS NOT NULL)::text")[0] == "true" {
		sql = strings.ReplaceAll(sql, "payments.refusals", "payments.returns")
	}
	return queryStrings(t, conn, withoutBookedMoney.Replace(sql))
}

// isBooked matches a movement m that the upgrade adds for money that stood only in a case.
const isBooked = `(to_jsonb(m) ->> 'held' IS NOT NULL OR starts_with(m.kind, 'provisional_'))`

// withoutBookedMoney hides those movements from a query. It also hides the cases of the half-paid orders, which the
// upgrade replaces with a hold. held_payments_test.go checks both.
var withoutBookedMoney = strings.NewReplacer(
	"FROM payments.movements", "FROM (SELECT * FROM payments.movements AS m WHERE NOT "+isBooked+") AS m",
	"FROM payments.provider_ids", `FROM (SELECT * FROM payments.provider_ids WHERE charge_id NOT IN (
		SELECT movement_id FROM payments.movements AS m WHERE `+isBooked+")) AS i",
	"FROM payments.cases", "FROM (SELECT * FROM payments.cases WHERE NOT starts_with(order_id, 'halfpaid')) AS c",
)

// TestReleasedData upgrades the database that each release wrote, and continues the work in it. Each change tries
// every release on the oldest PostgreSQL, and the newest release on every PostgreSQL.
func TestReleasedData(t *testing.T) {
	t.Parallel()
	for major := 15; major <= 18; major++ {
		t.Run(fmt.Sprint("postgresql", major), func(t *testing.T) {
			server := pgtest.Server(t, pgtest.WithBinDir(pgtest.Programs(t, major)))
			for i, release := range Releases {
				if !tier.Includes(major == 15 || i == len(Releases)-1) {
					continue
				}
				t.Run(release.Name(), func(t *testing.T) {
					t.Parallel()
					db := server.Empty(t)
					upgradeDump(t, release, db)
					requireAlterableTables(t, db.Conn(t))
				})
			}
		})
	}
}

// requireAlterableTables checks that a future migration could add a column to every table.
func requireAlterableTables(t *testing.T, conn *pgx.Conn) {
	tables := queryStrings(t, conn, "SELECT schemaname || '.' || tablename FROM pg_tables WHERE schemaname IN ('guard', 'payments')")
	require.Contains(t, tables, "payments.movements")
	for _, table := range tables {
		_, err := conn.Exec(t.Context(), "ALTER TABLE "+table+" ADD COLUMN next_release int NOT NULL DEFAULT 1")
		require.NoError(t, err, table)
	}
}

func upgradeDump(t *testing.T, release Release, db *pgtest.DB) {
	conn := db.Conn(t)
	require.NoError(t, release.Restore(t.Context(), conn))
	skipLostRefundWait(t, conn)
	requireEveryState(t, release, conn)
	contents, waiting := readContents(t, release, conn), queryStrings(t, conn, waitingWebhooksSQL)
	const listOpenCases = "SELECT kind FROM payments.cases WHERE resolved_at IS NULL AND "
	openCases := queryStrings(t, conn, listOpenCases+"kind <> 'order_held' AND order_id <> 'halfpaid'")

	dir := folder(t)
	program, err := testenv.Build(t.Context(), dir)
	require.NoError(t, err)
	runCommand(t, db, program, "migrate")
	require.ElementsMatch(t, contents, readContents(t, release, db.Conn(t)))
	openCases = append(openCases, queryStrings(t, conn, listOpenCases+"kind = 'order_held'")...)
	require.Len(t, openCases, strings.Count(runCommand(t, db, program, "cases", "list", "--json"), "\n"))

	keys, err := simulatorKeys()
	require.NoError(t, err)
	simulator, err := demoenv.NewSimulator(t.Context(), keys, "http://"+freeport.Closed())
	require.NoError(t, err)
	t.Cleanup(simulator.Close)
	mailbox, err := demoenv.NewMailbox(t.Context())
	require.NoError(t, err)
	t.Cleanup(mailbox.Close)
	calls := recorded(t, release)
	// The simulator starts empty, without the payments that the dump refers to. Recreate two of them under the same
	// references.
	for _, order := range []string{"in-doubt", "parted"} {
		_, err := simulator.Pay(pspsim.Payment{Provider: "wechat", OutTradeNo: order, Amount: 1000, Currency: "CNY"})
		require.NoError(t, err)
	}

	server := startServer(t, demoenv.ServerOptions{
		Binary: program, Dir: dir, Name: "server",
		Args:        []string{"serve", "--outbox-url", mailbox.URL(), "--outbox-secret", demoenv.WebhookSecret},
		Environment: append(simulator.Environment("http://"+freeport.Closed()), "PAYONCE_DATABASE_URL="+db.AppURL),
	}).URL()
	for key, c := range calls {
		if c.Answer.Status == 0 { // the recorded request got no response
			continue
		}
		got, err := c.send(t.Context(), server)
		// The server is looking up the dump's orders. On a busy machine, that can delay its check-in beyond the limit.
		for tries := 0; tries < 5 && strings.Contains(got.Body, `"code":"database_unavailable"`); tries++ {
			got, err = c.send(t.Context(), server)
		}
		require.NoError(t, err)
		if c.Method == http.MethodGet {
			requireFields(t, c.Answer.Body, got.Body)
			got.Body = c.Answer.Body
		}
		require.Equal(t, c.Answer, got, key)
	}
	for key, c := range map[string]call{
		"what was in doubt":      calls["charge-in-doubt"],
		"what its server left":   calls["charge-running"],
		"a paid order, refunded": refundCall("parted", "parted-2", 200),
		"a new order":            {Method: http.MethodPost, Path: "/v1/charges", Key: "new", Body: strings.ReplaceAll(calls["charge-parted"].Body, "parted", "brand-new")},
	} {
		require.Eventually(t, func() bool {
			got, err := c.send(t.Context(), server)
			if err == nil && got.Status != http.StatusCreated {
				t.Logf("%s: %d %s", key, got.Status, got.Body)
			}
			// The reconciler may reach the unfinished Stripe charge before this retry does. It then cancels the
			// PaymentIntent. If the dump is over a day old, it finds no PaymentIntent to cancel. Either way, the
			// client gets 402 and must use a new key.
			isClosed := strings.Contains(got.Body, `"provider_code":"closed"`)
			if c.Key == "charge-running" && got.Status == http.StatusPaymentRequired && isClosed {
				c.Key = "charge-running-again"
			}
			return err == nil && got.Status == http.StatusCreated
		}, 3*time.Minute, 200*time.Millisecond, key)
	}
	charged, cards := 0, 0
	for _, entry := range simulator.Ledger() {
		if entry.Kind == "charge" && entry.OutTradeNo == "in-doubt" {
			charged++
		}
		if entry.Kind == "charge" && entry.Provider == "stripe" {
			cards++
		}
	}
	require.Equal(t, 1, cards, "the unfinished charge debited the card once")
	require.Equal(t, 1, charged, "it was asked about, not charged again")
	require.Eventually(t, func() bool { return len(mailbox.Mails()) >= len(waiting) }, time.Minute, 50*time.Millisecond, "messages that waited")
}

// recorded returns the requests that were sent to the released version, with its responses. They are indexed by
// idempotency key, or by path if they have no key.
func recorded(t *testing.T, release Release) map[string]call {
	t.Helper()
	content, err := release.ReadRecord("json")
	require.NoError(t, err)
	var calls []call
	require.NoError(t, json.Unmarshal(content, &calls))
	by := map[string]call{}
	for _, c := range calls {
		name := c.Key
		if name == "" {
			name = c.Path
		}
		by[name] = c
	}
	return by
}

// requireFields checks that every field of the JSON object `before` has the same value in `after`. New fields are
// allowed.
func requireFields(t *testing.T, before, after string) {
	t.Helper()
	var then, now map[string]any
	require.NoError(t, json.Unmarshal([]byte(before), &then))
	require.NoError(t, json.Unmarshal([]byte(after), &now))
	for name, value := range then {
		require.Equal(t, value, now[name], "%s of %s", name, after)
	}
}
