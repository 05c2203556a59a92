//go:build simulation

package simulation

// knownFaults lists the violations that do not fail a run, by the start of their
// signature. The default run fails if an entry no longer occurs.
var knownFaults = []string{
	// Alipay may omit our mark. Without --number-prefix, nothing else tells two systems apart.
	unmarked,
}
