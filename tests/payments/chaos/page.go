package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// These marker lines enclose the generated figures in docs/guarantees.md.
const (
	figuresBegin = "<!-- Written by `go run ./tests/payments/chaos/run render` from docs/reliability/*.json. -->\n"
	figuresEnd   = "<!-- End of what is written. -->\n"
)

// failovers lists the runs that the page shows, in column order.
var failovers = []Failover{NoFailover, Synchronous, Asynchronous}

// Page updates the figures between the markers in the given page. It reads one report from dir for each kind of
// failover.
func Page(page, dir string) (string, error) {
	before, rest, ok := strings.Cut(page, figuresBegin)
	_, after, closed := strings.Cut(rest, figuresEnd)
	if !ok || !closed {
		return "", errors.New("the page has no place for figures")
	}
	var reports []Report
	for _, failover := range failovers {
		content, err := os.ReadFile(filepath.Join(dir, string(failover)+".json")) //nolint:gosec // of this repository
		if err != nil {
			return "", fmt.Errorf("read the report of a run: %w", err)
		}
		var report Report
		if err := json.Unmarshal(content, &report); err != nil {
			return "", fmt.Errorf("read the report of the run with failover %s: %w", failover, err)
		}
		reports = append(reports, report)
	}
	return before + figuresBegin + "\n" + figures(reports) + "\n" + figuresEnd + after, nil
}

// figures renders the page's tables.
func figures(reports []Report) string {
	return renderRuns(reports) + "\n" + renderFaults(reports)
}

// renderRuns renders a table with a column for each run.
func renderRuns(reports []Report) string {
	var out strings.Builder
	row := func(name string, cell func(Report) any) {
		out.WriteString("| " + name)
		for _, r := range reports {
			fmt.Fprintf(&out, " | %v", cell(r))
		}
		out.WriteString(" |\n")
	}
	row("run", func(r Report) any {
		return map[Failover]string{
			NoFailover: "no failover", Synchronous: "synchronous standby", Asynchronous: "asynchronous standby",
		}[r.Failover]
	})
	out.WriteString("| ---" + strings.Repeat(" | ---:", len(reports)) + " |\n")
	row("arguments", func(r Report) any {
		return fmt.Sprintf("`--seed %d --duration %gs --failover %s`", r.Seed, r.Seconds, r.Failover)
	})
	row("concurrent clients", func(r Report) any { return r.Clients })
	row("requests checked", func(r Report) any { return r.Requests })
	row("orders", func(r Report) any { return r.Orders })
	row("faults injected", func(r Report) any { return r.FaultCount() })
	row("violations / checks of invariants", func(r Report) any {
		checks, violations := countVerdicts(r)
		return fmt.Sprintf("%d / %d", violations, checks)
	})
	row("[tolerated deviations](#tolerated-deviations)", func(r Report) any { return len(r.Exemptions) })
	return out.String()
}

// renderFaults renders how often the runs injected each kind of fault. All faults of provider calls count as one kind.
func renderFaults(reports []Report) string {
	totals := map[string]int{}
	for _, r := range reports {
		for kind, n := range r.Faults {
			if strings.HasPrefix(kind, "provider: ") {
				kind = "provider: error, delay, decline or lost response"
			}
			totals[kind] += n
		}
	}
	var out strings.Builder
	out.WriteString("| fault | times injected, in all runs |\n| --- | ---: |\n")
	for _, kind := range slices.Sorted(maps.Keys(totals)) {
		fmt.Fprintf(&out, "| %s | %d |\n", kind, totals[kind])
	}
	return out.String()
}

// countVerdicts returns how often a run checked its invariants, and how often one was violated.
func countVerdicts(r Report) (checks, violations int) {
	for _, v := range r.Verdicts {
		checks, violations = checks+v.Checks, violations+len(v.Violations)
	}
	return checks, violations
}
