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

// These marker lines enclose the generated figures in docs/reliability/README.md.
const (
	figuresBegin = "<!-- Written by `go run ./internal/suites/chaos/run render` from docs/reliability/*.json. -->\n"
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

// figures renders the page's tables, with a column for each run.
func figures(reports []Report) string {
	var out strings.Builder
	row := func(name string, cell func(Report) string) {
		out.WriteString("| " + name)
		for _, r := range reports {
			out.WriteString(" | " + cell(r))
		}
		out.WriteString(" |\n")
	}
	head := func(title string) {
		row(title, func(r Report) string {
			return map[Failover]string{
				NoFailover: "no failover", Synchronous: "synchronous standby", Asynchronous: "asynchronous standby",
			}[r.Failover]
		})
		out.WriteString("| ---" + strings.Repeat(" | ---:", len(reports)) + " |\n")
	}
	count := func(name string, n func(Report) int) {
		row(name, func(r Report) string { return fmt.Sprint(n(r)) })
	}

	head("run")
	row("repeat it with", func(r Report) string {
		return fmt.Sprintf("`--seed %d --duration %gs --failover %s`", r.Seed, r.Seconds, r.Failover)
	})
	row("servers, clients", func(r Report) string { return fmt.Sprintf("%d, %d", r.Servers, r.Clients) })
	count("requests checked", func(r Report) int { return r.Requests })
	count("idempotency keys", func(r Report) int { return r.Keys })
	count("replays", func(r Report) int { return r.Replays })
	for _, status := range union(reports, func(r Report) map[string]int { return r.Statuses }) {
		count("response: "+status, func(r Report) int { return r.Statuses[status] })
	}
	count("orders", func(r Report) int { return r.Orders })
	count("charges in the ledger", func(r Report) int { return r.Charges })
	count("refunds in the ledger", func(r Report) int { return r.Refunds })
	count("merchant webhooks", func(r Report) int { return r.Mails })
	row("exemptions used", Report.summarizeExemptions)

	out.WriteString("\n")
	head("faults injected")
	for _, kind := range union(reports, Report.groupFaults) {
		count(kind, func(r Report) int { return r.groupFaults()[kind] })
	}
	count("**all**", Report.FaultCount)

	out.WriteString("\n")
	head("invariant: checks, violations")
	var promises []string
	for _, r := range reports {
		for _, v := range r.Verdicts {
			if !slices.Contains(promises, v.Invariant) {
				promises = append(promises, v.Invariant)
			}
		}
	}
	for _, promise := range promises {
		row(promise, func(r Report) string { return r.formatVerdict(promise) })
	}
	return out.String()
}

// groupFaults returns the number of faults of each kind, with all faults of provider calls as one kind.
func (r Report) groupFaults() map[string]int {
	groups := map[string]int{}
	for kind, n := range r.Faults {
		if strings.HasPrefix(kind, "provider: ") {
			kind = "provider: error, delay, decline or lost response"
		}
		groups[kind] += n
	}
	return groups
}

func (r Report) formatVerdict(promise string) string {
	for _, v := range r.Verdicts {
		switch {
		case v.Invariant != promise:
		case len(v.Violations) > 0:
			return fmt.Sprintf("%d, **%d**", v.Checks, len(v.Violations))
		default:
			return fmt.Sprintf("%d, 0", v.Checks)
		}
	}
	return ""
}

// union returns the sorted names that occur in any of the reports.
func union(reports []Report, of func(Report) map[string]int) []string {
	all := map[string]int{}
	for _, r := range reports {
		maps.Copy(all, of(r))
	}
	return slices.Sorted(maps.Keys(all))
}
