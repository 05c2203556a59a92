//go:build slow && unix

package conformance_test

import "testing"

func TestGoTwins(t *testing.T) {
	t.Parallel()
	for _, layer := range []string{"pgx", "gorm"} {
		const failed = "500 rows= balance=100"
		differences := map[string]difference{
			"write-then-decline":  {listed: onlySuccessCommits, guarded: "402 rows= balance=100"},
			"other-connection":    {listed: otherConnectionsStayOutside, guarded: "201 0 rows=a balance=100"},
			"local-setting":       {listed: locksAndSettingsLast, guarded: "201 7s rows= balance=100"},
			"late-isolation":      {logged: "has one isolation level", guarded: failed},
			"caught-error":        {listed: errorsReachTheWholeTransaction, guarded: failed},
			"deferred-constraint": {logged: "could not commit", guarded: "500 internal_error rows= balance=100"},
			"write-while-reading": {listed: oneConnection, guarded: failed},
		}
		differences["cancelled-before-commit"] = difference{logged: "although its context has ended", guarded: "201 rows=a,b balance=100"}
		runTwinTest(t, &target{name: layer, runtime: "go/gin", tutorial: true, env: []string{"TWIN=" + layer}}, differences)
	}
}
