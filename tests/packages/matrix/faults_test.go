//go:build matrix && unix

package matrix_test

import "slices"

// fault is a row of the matrix.
type fault struct {
	name        string
	cause       func(*round)
	variants    []variant
	environment environment
	// short marks the faults that run for each change. The others run nightly.
	short bool
	// citus marks the faults that every app has on Citus. Together, they make a package renew, fail and reconcile.
	citus bool
	// ownServer gives the fault a PostgreSQL server that no other app uses.
	ownServer bool
	// onlyCurrent marks the faults that start the previous release themselves.
	onlyCurrent bool
	// apps, lists the apps that have the fault. The default is all shops.
	apps []string
}

var poolOfOne = environment{pool: pool{size: 1}}

// listFaults returns the faults in an order that needs few starts of an app.
func listFaults() []fault {
	all := slices.Concat(forms, writeFirst, afterLogin)
	moments := slices.Concat(forms, writeFirst,
		addDetails(forms, "before-charge"), addDetails(transactions, "in-commit"))
	return append([]fault{
		{name: "duplicates", cause: sendDuplicates, variants: forms, short: true},
		{name: "provider-error", cause: failAfterCharge, variants: all, short: true},
		{name: "provider-late", cause: applyChargeLate, variants: slices.Concat(forms, writeFirst)},
		{name: "provider-lags", cause: delayLookup, variants: slices.Concat(forms, writeFirst)},
		{name: "provider-forgets", cause: forgetProviderKeys, variants: slices.Concat(forms, writeFirst)},
		{name: "client-leaves", cause: leaveDuringSlowWork, variants: all, short: true},
		{name: "slow", cause: workForThreeLeases, variants: all, short: true, citus: true},
		{
			name: "old-snapshot", cause: (*round).retry, variants: afterLogin,
			environment: environment{isolation: "repeatable read"},
		},
		{
			name: "slow-repeatable-read", cause: workForThreeLeases,
			variants:    slices.Concat(forms, writeFirst, afterLogin[:1]),
			environment: environment{isolation: "repeatable read"},
		},
		{
			name: "slow-serializable", cause: workForThreeLeases, variants: slices.Concat(forms, writeFirst),
			short: true, citus: true,
			environment: environment{isolation: "serializable"},
		},
		{
			name: "slow-pooler", cause: workForThreeLeases, variants: slices.Concat(forms, writeFirst), short: true,
			environment: environment{pool: pool{isPooled: true}},
		},
		{
			name: "slow-pool-of-one", cause: workForThreeLeases, variants: writeFirst[:1],
			environment: poolOfOne,
		},
		{
			name: "renewal-fails", cause: refuseRenewals, variants: []variant{"route-transaction", "job-transaction"},
		},
		{name: "full-pool", cause: fillPoolDuringCharge, variants: transactions, short: true},
		{name: "full-pool-timeout", cause: timeOutAtFullPool, variants: transactions[:2], apps: []string{"fastapi"}},
		{name: "cancelled-wait", cause: cancelWaitingThread, variants: blockingRoutes, apps: []string{"fastapi"}},
		{name: "blocked-loop", cause: waitInEventLoop, variants: blockingRoutes, apps: []string{"fastapi"}},
		{name: "connection-limit", cause: limitConnections, variants: transactions, short: true},
		{name: "forgotten-connections", cause: forgetIdleConnections, variants: transactions},
		{name: "late-claim", cause: delayClaim, variants: forms, short: true},
		{name: "lost-claim-reply", cause: loseClaimReply, variants: forms},
		{name: "lost-commit-reply", cause: loseCommitReply, variants: transactions},
		{name: "read-only", cause: makeReadOnly, variants: forms, short: true},
		{name: "pause", cause: pauseProcess, variants: slices.Concat(forms, writeFirst), short: true},
		{name: "kill", cause: killProcess, variants: moments, short: true},
		{name: "shutdown", cause: shutDown, variants: transactions, short: true},
		{name: "database-restart", cause: restartDatabase, variants: slices.Concat(forms, writeFirst), ownServer: true},
		{name: "round-trips", cause: compareRoundTrips, variants: forms, environment: poolOfOne, onlyCurrent: true},
	}, slices.Concat(listPoolFaults(), listCheckoutFaults(), listPageFaults())...)
}
