//go:build slow

package oracle

import (
	"flag"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/tests/upgrade"
)

var (
	lastRelease   = upgrade.Releases[len(upgrade.Releases)-1].Commit
	oracleCommit  = flag.String("oracle", lastRelease, "the commit whose behavior is right")
	subjectCommit = flag.String("subject", workingTree, "the commit to test, instead of the working tree")
	firstSeed     = flag.Uint64("seed", 1, "the seed of the first scenario")
	scenarios     = flag.Uint64("scenarios", 500, "the number of scenarios")
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// intendedChanges are the only differences from the last release, by their reason.
var intendedChanges = map[string]func(difference) bool{
	"401, 425 and 429 count as a 500 does": func(d difference) bool {
		return slices.Contains([]string{"finish", "close_request", "store_request"}, d.function) &&
			slices.Contains([]string{"401", "425", "429"}, d.inputs["status"]) &&
			slices.Contains([]string{"", null, "by_status"}, d.inputs["result"]) &&
			d.subject["sqlstate"] == d.oracle["sqlstate"] && d.subject["result.0.outcome"] != "released"
	},
}

func TestLastRelease(t *testing.T) {
	t.Parallel()
	result := compareVersions(t, *oracleCommit, *subjectCommit, *firstSeed, *scenarios)
	unexplained := slices.Clone(result.differences)
	if *oracleCommit == lastRelease && *subjectCommit == workingTree {
		for reason, applies := range intendedChanges {
			assert.True(t, slices.ContainsFunc(result.differences, applies), "no call shows this change: %s", reason)
			unexplained = slices.DeleteFunc(unexplained, applies)
		}
	}
	kinds := map[string][]difference{}
	for _, d := range unexplained {
		kind := d.function + " differs in " + d.fields[0]
		kinds[kind] = append(kinds[kind], d)
	}
	for kind, alike := range kinds {
		t.Errorf("%s in %d scenarios, first with %s", kind, len(alike), alike[0])
	}
	for name, count := range result.succeeded {
		assert.True(t, count > 0 || slices.Contains(notCompared, name), "no call of %s succeeded; see families", name)
	}
}
