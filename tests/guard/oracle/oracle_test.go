//go:build slow

package oracle

import (
	"flag"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/tests/upgrade"
)

const (
	release070 = "687f9d1008b7ee7712fed9dd793ee70b11d85074"
	release080 = "91e15ee46b95e02e03fe505e02fec3f379168c33"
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
var intendedChanges = map[string]func(difference) bool{}

var headerField = regexp.MustCompile(`^(result\.0\.headers|keys\.\d+\.response_headers)$`)

func concernsCookies(d difference) bool {
	return d.function == "finish" && strings.Contains(strings.ToLower(d.inputs["headers"]), `"set-cookie"`) &&
		!slices.ContainsFunc(d.fields, func(field string) bool { return !headerField.MatchString(field) })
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

// Release 0.8.0 broke these three uses, and its own tests did not notice.
func TestTheBreaksOf080AreFound(t *testing.T) {
	t.Parallel()
	found := compareVersions(t, release070, release080, 1, 300).differences
	for name, applies := range map[string]func(difference) bool{
		"7,7": func(d difference) bool { return d.inputs["header"] == "7,7" },
		"cookies": func(d difference) bool {
			return concernsCookies(d) && strings.Contains(d.subject["result.0.headers"], `"Set-Cookie": [`)
		},
		"IK004": func(d difference) bool { return d.oracle["sqlstate"] == "" && d.subject["sqlstate"] == "IK004" },
	} {
		index := slices.IndexFunc(found, applies)
		require.GreaterOrEqual(t, index, 0, name)
		t.Logf("%s, with %s", name, found[index])
	}
}
