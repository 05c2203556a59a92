//go:build matrix && unix

package matrix_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"

	"github.com/stretchr/testify/require"
)

// result is what a cell ends with. calls counts requests to charge, and charges counts those that moved money.
type result struct {
	calls, charges, orders, refunds int
	response, key                   string
}

func (r result) String() string {
	return fmt.Sprintf("%d %d %d %d %s %s", r.calls, r.charges, r.orders, r.refunds, r.response, r.key)
}

func parseResult(t *testing.T, text string) (r result) {
	_, _ = fmt.Sscan(text, &r.calls, &r.charges, &r.orders, &r.refunds, &r.response, &r.key)
	require.Equal(t, text, r.String(), "a result is malformed")
	return r
}

// rule is a line of a data file: a pattern for cells, and the text after it.
type rule struct {
	cells *regexp.Regexp
	text  string
}

// readRules reads lines that begin with a pattern, in which * stands for any text and {a,b} for alternatives.
func readRules(t *testing.T, path string) (rules []rule) {
	translate := strings.NewReplacer("*", "[^/]*", "+", `\+`, "{", "(", ",", "|", "}", ")")
	for line := range strings.Lines(readFile(t, path)) {
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			cells, err := regexp.Compile("^" + translate.Replace(words[0]) + "$")
			require.NoError(t, err, "%s: %s", path, line)
			rules = append(rules, rule{cells, strings.Join(words[1:], " ")})
		}
	}
	return rules
}

// expectation lists the results that some cells may have.
type expectation struct {
	rule
	results []result
}

func (e expectation) allows(got result) bool { return slices.Contains(e.results, got) }

func (e expectation) String() string { return e.text }

type expectations []expectation

// readExpectations returns the results to which the release's own tests hold it.
func (r release) readExpectations(t *testing.T) (all expectations) {
	for _, line := range readRules(t, r.findSources(t)+"/tests/packages/matrix/expected.txt") {
		e := expectation{rule: line}
		for text := range strings.SplitSeq(line.text, " or ") {
			e.results = append(e.results, parseResult(t, text))
		}
		all = append(all, e)
	}
	return all
}

// find returns the first expectation that matches a cell. The file's last line matches every cell.
func (all expectations) find(c cell) expectation {
	return all[slices.IndexFunc(all, func(e expectation) bool { return e.cells.MatchString(c.String()) })]
}

func TestMatrixHasACellForEachExpectation(t *testing.T) {
	all, used := current.readExpectations(t), map[rule]bool{}
	for _, app := range apps {
		for _, f := range listFaults() {
			for _, c := range f.listCells(app, current) {
				used[all.find(c).rule] = true
			}
		}
	}
	for _, e := range all {
		require.True(t, used[e.rule], "no cell is left for %s", e.cells)
	}
}

// table collects the results for printing.
type table struct {
	mu    sync.Mutex
	rows  []string
	wrong int
}

func (t *table) add(c cell, got result, complaint string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if complaint != "" {
		complaint = "WRONG: " + complaint
		t.wrong++
	}
	t.rows = append(t.rows, fmt.Sprintf("%s\t%s\t%s\n", c, strings.ReplaceAll(got.String(), " ", "\t"), complaint))
}

func (t *table) String() string {
	var text strings.Builder
	columns := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	slices.Sort(t.rows)
	_, _ = fmt.Fprint(columns, "cell\tcalls\tcharges\torders\trefunds\tresponse\tkey\t\n", strings.Join(t.rows, ""))
	_ = columns.Flush()
	return fmt.Sprintf("%s%d cells, %d wrong", &text, len(t.rows), t.wrong)
}
