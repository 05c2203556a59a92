//go:build slow && nightly

package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

// Both servers stay on 0.8.0. Only the SQL and the commands are new.
func TestHeldOrderBesideAnEarlierServer(t *testing.T) {
	t.Parallel()
	r := startReleased(t, findLastReleaseWithoutHolds())
	send := func(method, path, key, body string) string {
		got, err := call{Method: method, Path: path, Key: key, Body: body}.send(t.Context(), r.servers[0])
		require.NoError(t, err)
		return got.Body
	}
	await := func(path, want string) {
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			assert.Contains(c, send(http.MethodGet, path, "", ""), want)
		}, time.Minute, 50*time.Millisecond)
	}
	act := func(args ...string) {
		runCommand(t, r.db, r.newer, append(args, "--reason", "a mistake", "--actor", "Ann", "--yes")...)
	}
	for _, order := range []string{"held", "soldout"} {
		require.Contains(t, send(http.MethodPost, "/v1/charges", order, describeCharge(order)), `"succeeded"`)
	}
	runCommand(t, r.db, r.newer, "migrate")
	act("orders", "record-repayment", "held", "10.00", "--reference", "T1")
	act("orders", "reverse-repayment", "held", "--reference", "T1")
	act("cases", "resolve", queryStrings(t, r.db.Conn(t), "SELECT max(case_id)::text FROM payments.cases")[0])
	await("/v1/events", `"order_held"`)
	await("/v1/orders/held", `"undeliverable_reason":"refund_failed"`)
	act("orders", "deliver", "held")
	await("/v1/orders/held", `"deliverable":true`)
	act("orders", "refuse", "soldout")
	await("/v1/orders/soldout", `"status":"refunded"`)
}

// Server 0 stays on the release throughout, and gets the provider's webhooks. Server 1 is replaced.
func TestRefusalBesideAnEarlierServer(t *testing.T) {
	t.Parallel()
	earlier := listReleasesWithoutRefusals()
	r := startReleased(t, earlier[len(earlier)-1])
	send := func(server int, method, path, body string, status int) (fields map[string]any) {
		request := call{Method: method, Path: path, Key: body[:min(len(body), 24)], Body: body}
		got, err := request.send(t.Context(), r.servers[server])
		require.NoError(t, err)
		require.Equal(t, status, got.Status, got.Body)
		require.NoError(t, json.Unmarshal([]byte(got.Body), &fields))
		return fields
	}
	await := func(server int, order, field string, want any) {
		require.Eventually(t, func() bool {
			return send(server, http.MethodGet, "/v1/orders/"+order, "", http.StatusOK)[field] == want
		}, time.Minute, 50*time.Millisecond, "%s of %s", field, order)
	}
	charge := send(0, http.MethodPost, "/v1/charges", describeCharge("disputed"), http.StatusCreated)
	disputed := charge["trade_no"].(string)
	send(0, http.MethodPost, "/v1/charges", describeCharge("soldout"), http.StatusCreated)
	require.NoError(t, r.simulator.Act("stripe", disputed, "dispute"))
	await(0, "disputed", "disputed", 1000.0)

	runCommand(t, r.db, r.newer, "migrate")
	require.NoError(t, r.running[1].Stop())
	require.NoError(t, r.start(1, r.newer))
	await(1, "disputed", "undeliverable_reason", "disputed")
	await(1, "soldout", "deliverable", true)
	require.NoError(t, r.simulator.Act("stripe", disputed, "dispute_won"))
	await(1, "disputed", "deliverable", true)

	require.NoError(t, r.simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "refund", Fault: "error_after"}))
	send(0, http.MethodPost, "/v1/orders/soldout/refuse", "", http.StatusNotFound)
	send(1, http.MethodPost, "/v1/orders/soldout/refuse", "", http.StatusOK)
	await(0, "soldout", "status", "refunded")

	var shipped []string
	for _, listed := range send(0, http.MethodGet, "/v1/events", "", http.StatusOK)["events"].([]any) {
		event := listed.(map[string]any)
		kind := event["kind"]
		if event["withdrawn_at"] == nil && (kind == "order_confirmation" || kind == "order_deliverable") {
			shipped = append(shipped, fmt.Sprint(kind, " ", event["order_id"]))
		}
	}
	require.Equal(t, []string{"order_confirmation disputed", "order_deliverable disputed"}, shipped)
	refunds := slices.DeleteFunc(r.simulator.Ledger(), func(e pspsim.Entry) bool { return e.Kind != "refund" })
	require.Len(t, refunds, 1)
}
