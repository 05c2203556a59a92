//go:build slow

package oracle

import (
	"flag"
	"slices"
	"strings"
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
	"claim hands out a key in doubt only with p_recovers": func(d difference) bool {
		return d.function == "claim" && d.oracle["result.0.recovered"] == "t" && d.subject["sqlstate"] == "IK022"
	},
	"once keeps a key for three years": func(d difference) bool {
		return d.function == "once" && d.inputs["ttl"] == "" &&
			!slices.ContainsFunc(d.fields, func(field string) bool { return !strings.HasSuffix(field, ".expires_at") })
	},
	"start refuses a placeholder for the body": func(d difference) bool {
		body := d.inputs["body"]
		return strings.HasPrefix(d.function, "start") && d.subject["sqlstate"] == "IK004" &&
			(body == "Array" || strings.HasPrefix(body, "[object "))
	},
	"finish returns several cookies as a list": func(d difference) bool {
		return d.function == "finish" && strings.Contains(d.subject["result.0.headers"], `"b=2"]`) &&
			slices.Equal(d.fields, []string{"result.0.headers"})
	},
	"finish stores no Content-Length": func(d difference) bool {
		field := d.fields[0]
		return d.function == "finish" && len(d.fields) == 1 && strings.HasSuffix(field, ".response_headers") &&
			d.subject[field] == strings.Replace(d.oracle[field], `, "Content-Length": "12"`, "", 1)
	},
	"finish stores 307 and 308": func(d difference) bool {
		return d.function == "finish" && slices.Contains([]string{"307", "308"}, d.inputs["status"]) &&
			slices.Contains([]string{"", null, "by_status"}, d.inputs["result"])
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
