//go:build matrix && unix

package matrix_test

// listPoolFaults returns the faults that depend on how an app sets up its pool, or gives up waiting for it.
func listPoolFaults() []fault {
	return []fault{
		{
			name: "slow-new-pool", cause: workForThreeLeases, variants: writeFirst[:1], apps: []string{"go", "spring"},
			environment: environment{pool: pool{size: 1, isNew: true}},
		},
		{
			name: "request-timeout", cause: timeOutAtFullPool, variants: transactions[:2], apps: []string{"express"},
		},
	}
}
