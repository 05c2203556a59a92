//go:build slow && unix

package conformance_test

import "testing"

func TestNodeTwins(t *testing.T) {
	t.Parallel()
	const refused = "500 internal_error rows= balance=100"
	runTwinTest(t, &target{name: "express-twins", runtime: "node/twin"}, map[string]difference{
		"decline-keeps-row":       {listed: onlySuccessCommits, guarded: `402 "error" rows= balance=100`},
		"background-reader":       {listed: rowsAppearAtTheEnd, guarded: `201 "0" rows=a balance=100`},
		"local-setting":           {listed: locksAndSettingsLast, guarded: `201 "acme" rows= balance=100`},
		"serializable-later":      {listed: oneIsolationLevel, guarded: `500 "error" rows= balance=100`},
		"caught-autocommit-error": {listed: errorsReachTheWholeTransaction, guarded: refused},
		"deferred-constraint":     {listed: errorsReachTheWholeTransaction, guarded: refused},
		"second-pool":             {listed: otherConnectionsStayOutside, guarded: `201 "0" rows=a balance=100`},
		"late-sibling":            {logged: "transactions of a handler overlapped", guarded: refused},
		"write-beside-rollback":   {logged: "also undid statements", guarded: refused},
	})
}
