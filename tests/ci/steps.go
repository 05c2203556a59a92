package main

import (
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
)

const (
	conformanceFolder = "tests/packages/conformance"
	matrixFolder      = "tests/packages/matrix"
	simulationFolder  = "tests/payments/simulation"
	shardingFolder    = "tests/payments/sharding"
)

// subjects are the packages and the proxy. Each has a pattern for the start of its conformance targets and matrix apps.
var subjects = []struct{ name, targets string }{
	{"go", "go"},
	{"java", "java|spring"},
	{"node", "node|express|fastify|nestjs"},
	{"python", "python|django|drf|fastapi"},
	{"proxy", "proxy"},
}

// folderSteps assigns the tests that run for each change. The first folder that contains a test's package decides.
var folderSteps = []struct {
	step    string
	folders []string
}{
	{"server", []string{"tests/guard/guardmodel/failover", "tests/payments/chaos"}}, // These run the program.
	{"server", []string{"tests/payments/growth"}},                                   // It reads the console.
	{"manual", []string{"tests/payments/drills", "tests/payments/shops"}},           // These run the pages' code.
	{"examples", []string{"bench", "examples"}},
	{"guard", []string{"tests/guard", "internal/guard"}},
	{"payments", []string{"tests/payments"}},
	{"upgrade", []string{"tests/upgrade", "migrations"}},
	{"manual", []string{"clients", "docs", "tests"}},
	{"server", []string{"."}},
}

// assignTests returns every test of the module, with the steps that run it.
func assignTests() ([]*test, error) {
	mission, err := listFolders("test")
	if err != nil {
		return nil, err
	}
	tests, err := findTests()
	for _, t := range tests {
		t.steps = t.chooseSteps(mission)
	}
	return tests, err
}

// listFolders returns the folders of the packages that scripts/test.sh runs for the step "test" or "race".
func listFolders(step string) ([]string, error) {
	folders, err := exec.Command("scripts/test.sh", "folders", step).Output() //nolint:gosec,noctx // our own script
	if err != nil {
		return nil, fmt.Errorf("list the packages of %s: %w", step, err)
	}
	return strings.Fields(string(folders)), nil
}

// chooseSteps returns one step, except for a test whose subtests are divided among the subjects. It returns none if
// the test's build tags are such that nothing would run it.
func (t *test) chooseSteps(mission []string) []string {
	switch {
	case t.tier == "manual":
		return []string{"by-hand"}
	case t.tier == "nightly" && t.folder == matrixFolder:
		return []string{"full-matrix"}
	case t.tier == "nightly":
		return []string{"exhaustive"}
	case t.tier == "citus" && (t.folder == shardingFolder || strings.HasSuffix(t.name, "OnCitus")):
		return []string{"citus"}
	case t.tier == "simulation" && t.folder == simulationFolder:
		return []string{"simulation"}
	case t.tier == "matrix" && t.folder == matrixFolder:
		return []string{"matrix"}
	case t.tier != "fast" && t.tier != "slow":
		return nil
	case t.tier == "fast" && slices.Contains(mission, t.folder):
		return []string{"test"}
	case t.folder == conformanceFolder:
		return chooseSubjects(t.file)
	}
	for _, rule := range folderSteps {
		if slices.ContainsFunc(rule.folders, func(folder string) bool { return isWithin(t.folder, folder) }) {
			return []string{rule.step}
		}
	}
	return nil
}

// chooseSubjects divides the conformance suite, whose languages share one folder. A file such as node_twin_test.go
// belongs to one subject, and any other to all.
func chooseSubjects(file string) (all []string) {
	for _, subject := range subjects {
		if strings.HasPrefix(file, subject.name+"_") {
			return []string{subject.name}
		}
		all = append(all, subject.name)
	}
	return all
}

func isWithin(path, folder string) bool {
	return folder == "." || strings.HasPrefix(path+"/", folder+"/")
}

// matchOtherTargets returns a pattern for the targets that belong to none of the named subjects. A step skips those, so
// a target that belongs to no subject at all still runs.
func matchOtherTargets(names ...string) string {
	others := []string{"$"}
	for _, subject := range subjects {
		if !slices.Contains(names, subject.name) {
			others = append(others, subject.targets)
		}
	}
	return "^(" + strings.Join(others, "|") + ")"
}

// planStep returns the lines that `ci plan` prints.
func planStep(tests []*test, step string) (lines []string) {
	names, divided := map[string][]string{}, map[string][]string{}
	for _, t := range tests {
		if slices.Contains(t.steps, step) {
			names[t.folder] = append(names[t.folder], t.name)
			if len(t.steps) > 1 {
				divided[t.folder] = append(divided[t.folder], t.name)
			}
		}
	}
	for _, folder := range slices.Sorted(maps.Keys(names)) {
		lines = append(lines, fmt.Sprintf("%s ^(%s)$ ^(%s)$/%s",
			folder, strings.Join(names[folder], "|"), strings.Join(divided[folder], "|"), matchOtherTargets(step)))
	}
	return lines
}
