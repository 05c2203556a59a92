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

// Added formats the latency that an operation adds.
func (p page) Added(experiment, operation string, percentile int, column string) string {
	return formatAdded(p.Figure(experiment, report.AddedName(operation, float64(percentile)), column))
}

// At returns a series, or nil if it was not measured.
func (p page) At(experiment, operation string, clients int) *report.Series {
	return p.Lookup(report.Condition{Experiment: experiment, Clients: clients}, operation)
}

// Column lists an experiment's figures under one condition.
func (p page) Column(experiment, column string) []report.Figure {
	return slices.DeleteFunc(slices.Clone(p.Figures), func(f report.Figure) bool { return f.Experiment != experiment || f.Column != column })
}

// Release returns the version with which an experiment compared when it ran.
func (p page) Release(experiment string) string {
	return cmp.Or(p.Parts[experiment].Release, "release")
}

// FindMachine returns the facts about the machine on which an experiment ran.
func (p page) FindMachine(name string) map[string]string {
	if m := p.Parts[name].Machine; m != nil {
		return m
	}
	return p.Machine
}

// MachineOf describes where an experiment ran.
func (p page) MachineOf(name string) string {
	m := p.FindMachine(name)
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
