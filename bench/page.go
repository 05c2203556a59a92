package main

import (
	"cmp"
	"embed"
	"fmt"
	"slices"
	"strings"
	"text/template"

	"github.com/payonce/payonce/bench/internal/report"
)

//go:embed *.tmpl
var templateFiles embed.FS

var pageTemplates = template.Must(template.New("").Funcs(template.FuncMap{
	"ms":   formatMillis,
	"cpu":  formatCPU,
	"list": func(items ...any) []any { return items },
	"rate": formatRate,
}).ParseFS(templateFiles, "*.tmpl"))

const (
	// budget is the goal for the latency that the guard adds, in milliseconds.
	budget      = 2
	notMeasured = "–"
)

// page is the data of a run that the templates use.
type page struct {
	*report.Result
	// Folder is the folder with the run's files, relative to the repository's root.
	Folder string
}

// way is an operation with its baseline. It appears as a row in the tables of added latency, and as a line in the
// plots.
type way struct{ Label, Experiment, Operation, Baseline, Color string }

func (page) Ways() []way {
	return []way{
		{"guard", "http", opGuarded, opUnguarded, "#0072b2"},
		{"API", "http", opNewKey, opUnguarded, "#d55e00"},
		{"proxy", "proxy", opProxyNewKey, opProxyOff, "#009e73"},
		{"baseline against itself", "http", opControl, opUnguarded, "#777777"},
	}
}

func (page) Rates() []int         { return overheadRates }
func (page) RemoteColumn() string { return remoteColumn }

func formatMillis(micros float64) string { return fmt.Sprintf("%.2f", micros/1e3) }

// formatCPU formats the CPU time per call in milliseconds, as "PostgreSQL / server / load generator".
func formatCPU(s *report.Series) string {
	return formatMillis(s.Median(report.Database)) + " / " + formatMillis(s.Median(report.Server)) + " / " + formatMillis(s.Median(report.Own))
}

// Value formats a figure with its interval.
func (p page) Value(experiment, name, column string) string {
	if f, ok := p.Figure(experiment, name, column); ok {
		return f.String()
	}
	return notMeasured
}

// statistic says which percentile a table of added latencies shows.
type statistic struct {
	Label      string
	Percentile int
	// PerRound selects report.EstimateTypicalTail.
	PerRound bool
}

var (
	addedMedian      = statistic{"p50", 50, false}
	addedTypicalTail = statistic{"p99, median round", 99, true}
	addedTail        = statistic{"p99, all calls", 99, false}
)

func (page) Statistics() []statistic { return []statistic{addedMedian, addedTypicalTail, addedTail} }

func (p page) findAdded(w way, s statistic, rate int) (report.Figure, bool) {
	if !s.PerRound {
		return p.Figure(w.Experiment, report.AddedName(w.Operation, float64(s.Percentile)), formatRate(rate))
	}
	of, to := p.At(w.Experiment, w.Operation, manyClients, rate), p.At(w.Experiment, w.Baseline, manyClients, rate)
	if of == nil || to == nil {
		return report.Figure{}, false
	}
	return report.EstimateTypicalTail(of, to), true
}

// formatAdded formats an added latency. It reports "inconclusive" if the confidence interval is so wide that it
// includes both negative values and the latency goal, `budget`.
func formatAdded(f report.Figure, measured bool) string {
	switch {
	case !measured:
		return notMeasured
	case f.Interval[0] < 0 && f.Interval[1] >= budget:
		return fmt.Sprintf("inconclusive (%.1f to %.1f)", f.Interval[0], f.Interval[1])
	}
	return f.String()
}

// AddedAt formats how much slower w's operation is than its baseline, at a request rate.
func (p page) AddedAt(w way, s statistic, rate int) string {
	return formatAdded(p.findAdded(w, s, rate))
}

// Added formats the latency that an operation adds.
func (p page) Added(experiment, operation string, percentile int, column string) string {
	return formatAdded(p.Figure(experiment, report.AddedName(operation, float64(percentile)), column))
}

// WithinBudget formats the highest request rate up to which the added latency stays below the budget. The whole
// confidence interval must be below the budget, at that rate and at all lower rates.
func (p page) WithinBudget(w way, s statistic) string {
	verdict := "not shown at any load"
	for _, rate := range overheadRates {
		f, ok := p.findAdded(w, s, rate)
		if !ok {
			return notMeasured
		}
		if f.Interval[1] >= budget {
			break
		}
		verdict = "up to " + formatRate(rate)
	}
	return verdict
}

// At returns a series, or nil if it was not measured. Rate 0 means that the clients sent as fast as they could.
func (p page) At(experiment, operation string, clients, rate int) *report.Series {
	return p.Lookup(report.Condition{Experiment: experiment, Clients: clients, Rate: rate}, operation)
}

// Column lists an experiment's figures under one condition.
func (p page) Column(experiment, column string) []report.Figure {
	return slices.DeleteFunc(slices.Clone(p.Figures), func(f report.Figure) bool { return f.Experiment != experiment || f.Column != column })
}

// Slowest returns an experiment's largest figure.
func (p page) Slowest(experiment string) report.Figure {
	return slices.MaxFunc(p.Column(experiment, ""), func(a, b report.Figure) int { return cmp.Compare(a.Value, b.Value) })
}

// MachineOf describes where an experiment ran.
func (p page) MachineOf(name string) string {
	m := p.Parts[name].Machine
	if m == nil {
		m = p.Machine
	}
	version, _, _ := strings.Cut(m["postgresql"], " ")
	flush, _, _ := strings.Cut(m["flush"], " (")
	return fmt.Sprintf("%s, %s cores, PostgreSQL %s, disk flush %s", m["cpu"], m["cores"], version, flush)
}

// Source says which commands measured a section, on which commits and on which machines.
func (p page) Source(names ...string) string {
	var sources []string
	for _, name := range names {
		source := fmt.Sprintf("`--only %s`: not measured", name)
		if part, ok := p.Parts[name]; ok {
			source = fmt.Sprintf("`--only %s` on commit `%s` (%s)", name, part.Commit, p.MachineOf(name))
		}
		sources = append(sources, source)
	}
	return "Source: " + strings.Join(sources, ", ") + "."
}
