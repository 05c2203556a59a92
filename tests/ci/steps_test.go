//go:build slow

package main

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		panic(err)
	}
	m.Run()
}

var assignOnce = sync.OnceValues(assignTests)

// readWords runs a Bash script, and returns the words that it prints.
func readWords(t *testing.T, script string, args ...string) []string {
	t.Helper()
	command := exec.CommandContext(t.Context(), "bash", append([]string{"-euc", script, "bash"}, args...)...)
	command.Stderr = os.Stderr
	output, err := command.Output()
	require.NoError(t, err, script)
	return strings.Fields(string(output))
}

func listSteps(t *testing.T, kind string) []string {
	return readWords(t, `eval "$(grep -E "^$1_steps\+?=" .ci/run)"
		steps=$1_steps[*]; echo "${!steps}" | tr + ' '`, kind)
}

func TestEveryTestHasOneStep(t *testing.T) {
	tests, err := assignOnce()
	require.NoError(t, err)
	steps := slices.Concat(listSteps(t, "change"), listSteps(t, "nightly"), []string{"by-hand"})
	planned := map[string][]string{}
	for _, step := range steps {
		for _, line := range planStep(tests, step) {
			fields := strings.Fields(line)
			for name := range strings.SplitSeq(strings.Trim(fields[1], "^()$"), "|") {
				planned[fields[0]+"."+name] = append(planned[fields[0]+"."+name], step)
			}
		}
	}
	// Go's own list of test files confirms that findTests misses none.
	declared := readWords(t, `go list -tags slow,nightly,manual,simulation,citus,matrix -f '
		{{range .TestGoFiles}}{{$.Dir}}/{{.}} {{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{.}} {{end}}' ./... |
		xargs grep -oE '^func (Test|Fuzz|Example)\w*' | sed -E "s|^$PWD/||; s|/[^/]*:func |.|" | grep -v 'TestMain$'`)
	require.Greater(t, len(declared), 1000)
	for _, name := range declared {
		hasSubjects := strings.HasPrefix(name, conformanceFolder+".") && len(planned[name]) == len(subjects)
		assert.True(t, hasSubjects || len(planned[name]) == 1, "%s runs in %v", name, planned[name])
	}
}

func TestWorkflowRunsEveryStep(t *testing.T) {
	workflow, err := os.ReadFile(".github/workflows/ci.yml")
	require.NoError(t, err)
	_, listed, _ := strings.Cut(string(workflow), "        steps:\n")
	listed, _, _ = strings.Cut(listed, "env:")
	inOtherJobs := []string{"postgres", "tools", "test"}
	require.Subset(t, append(strings.Fields(listed), inOtherJobs...), listSteps(t, "change"))
}

// The console is linked into every server, but runs only if it is started. So a step may ignore it although it is a
// dependency, as long as none of the step's tests mentions it.
const consoleFolder = "internal/console"

// A step's list of ignored paths must contain no file that is compiled into its tests, or into the program that they
// run, and no path that they name.
func TestStepsIgnoreNoneOfTheirInputs(t *testing.T) {
	all, err := assignOnce()
	require.NoError(t, err)
	code := indexTestCode(t)
	parts := readWords(t, `. .ci/inputs.sh; for step; do list_parts "$step"; done`, listSteps(t, "change")...)
	for _, part := range parts {
		ignored := readWords(t, `. .ci/inputs.sh; list_ignored_files "$1" | cut -f 2`, part)
		if len(ignored) == 0 {
			continue
		}
		t.Run(part, func(t *testing.T) {
			if part == "lint" { // It runs no tests, and the linters read neither pages nor pictures.
				require.Empty(t, slices.DeleteFunc(ignored, regexp.MustCompile(`\.(md|png)$`).MatchString))
				return
			}
			tests := selectTests(t, all, part)
			require.NotEmpty(t, tests)
			assert.Empty(t, slices.DeleteFunc(listCompiledFiles(t, code, part, tests), func(file string) bool {
				_, isIgnored := slices.BinarySearch(ignored, file)
				return !isIgnored || isWithin(file, consoleFolder)
			}), "the step ignores files that it compiles")
			for _, test := range tests {
				checkNamedPaths(t, test, code.listWords(test), part, ignored)
			}
		})
	}
}

func selectTests(t *testing.T, all []*test, part string) []*test {
	raced, err := listFolders("race")
	require.NoError(t, err)
	if strings.HasSuffix(part, "-matrix") {
		part = "matrix"
	}
	return slices.DeleteFunc(slices.Clone(all), func(test *test) bool {
		isRaced := part == "race" && test.tier == "fast" && slices.Contains(raced, test.folder)
		return !isRaced && !slices.Contains(test.steps, part)
	})
}

// listCompiledFiles returns the sources and embedded files of the tests, of their dependencies, and of the programs
// that they build.
func listCompiledFiles(t *testing.T, code index, part string, tests []*test) []string {
	var packages, programs []string
	subject, command := strings.TrimSuffix(part, "-matrix"), regexp.MustCompile(`(payonce/payonce|\.)/(cmd/\w+)$`)
	for _, test := range tests {
		packages = append(packages, "./"+test.folder)
		// In tests/packages, only the proxy needs the program. scripts/test.sh hides it from the packages' steps.
		mayRunProgram := subject == "proxy" || !isWithin(test.folder, "tests/packages")
		for word := range code.listWords(test) {
			if found := command.FindStringSubmatch(word); found != nil && mayRunProgram {
				programs = append(programs, "./"+found[2])
			}
		}
	}
	const list = `go list -deps -tags slow,simulation,matrix -f '{{if .Module}}{{if .Module.Main}}
		{{range .GoFiles}}{{$.Dir}}/{{.}} {{end}}{{range .EmbedFiles}}{{$.Dir}}/{{.}} {{end}}{{end}}{{end}}' "$@" |
		sed "s|$PWD/||g"`
	files := readWords(t, list, append([]string{"-test"}, slices.Compact(packages)...)...)
	if slices.Sort(programs); len(programs) > 0 {
		files = append(files, readWords(t, list, slices.Compact(programs)...)...)
	}
	require.NotEmpty(t, files)
	slices.Sort(files)
	return slices.Compact(files)
}

// page matches the paths of the manual. A package's own pages count as part of that package.
var page = regexp.MustCompile(`^(docs(/|$)|[A-Z][^/]*\.md$)`)

func checkNamedPaths(t *testing.T, test *test, words map[string]bool, part string, ignored []string) {
	// The matrix and clientapps.Build can build any language's app, but build only that of the target.
	buildsApps := test.folder == matrixFolder || len(test.steps) > 1 || words[".runTargets"]
	for _, named := range findPaths(words) {
		switch {
		case part == "race" && page.MatchString(named): // Another step runs the same test without the race detector.
		case buildsApps && isWithin(named, "clients"):
		case named == "clients": // Names such as "clients/" + language. The language is the step's own.
		case slices.ContainsFunc(ignored, func(file string) bool { return isWithin(file, named) }):
			t.Errorf("the step ignores %s, which %s names in %s", named, test.name, test.folder)
		}
	}
	if slices.ContainsFunc(ignored, func(file string) bool { return isWithin(file, consoleFolder) }) {
		for word := range words {
			if word == ".NewConsole" || word == "console" || strings.Contains(word, "--console") ||
				strings.Contains(word, "PAYONCE_CONSOLE") {
				t.Errorf("the step ignores the console, but %s in %s has %q", test.name, test.folder, word)
			}
		}
	}
}

func TestOnlyItsPlaceAndTierDecideATestsStep(t *testing.T) {
	for want, placed := range map[string]test{
		"server":                    {folder: "internal/cli", tier: "slow"},
		"test":                      {folder: "migrations", tier: "fast"},
		"upgrade":                   {folder: "migrations", tier: "slow"},
		"exhaustive":                {folder: "migrations", tier: "nightly"},
		"manual":                    {folder: "docs/site", tier: "slow"},
		"matrix":                    {folder: matrixFolder, tier: "matrix"},
		"full-matrix":               {folder: matrixFolder, tier: "nightly"},
		"node":                      {folder: conformanceFolder, file: "node_twin_test.go", tier: "slow"},
		"go java node python proxy": {folder: conformanceFolder, file: "http_test.go", tier: "slow"},
	} {
		for _, placed.name = range []string{"TestAnything", "TestPythonGuide", "TestMatrix"} {
			assert.Equal(t, want, strings.Join(placed.chooseSteps([]string{"migrations"}), " "), placed)
		}
	}
}

func TestPagesCiteTestsThatExist(t *testing.T) {
	cited := readWords(t, "git grep --untracked -ohE '\\b(Test|Fuzz)[A-Z]\\w+`' -- '*.md' | tr -d '`'")
	declared := readWords(t, `git grep --untracked -ohE '^func (Test|Fuzz)\w+' -- '*_test.go' | cut -c 6-`)
	require.Empty(t, slices.DeleteFunc(cited, func(name string) bool {
		return name == "TestCase" || slices.Contains(declared, name) // TestCase is Django's.
	}))
}
