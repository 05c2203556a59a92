package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/payonce/payonce/bench/internal/report"
)

const notMeasured = "–"

// run is the stored run of one processor. The templates call its exported methods.
type run struct{ *report.Result }

// runs has one run for each processor.
type runs []run

// readRuns reads the runs in a folder, or the one in a file.
func readRuns(path string) (all runs, err error) {
	files, _ := filepath.Glob(filepath.Join(path, "*.json")) // A bad pattern matches nothing.
	if len(files) == 0 {
		files = []string{path}
	}
	for _, file := range files {
		result, err := report.Read(file)
		if err != nil {
			return nil, err
		}
		all = append(all, run{result})
	}
	return all, nil
}

// Having returns the runs that have all of the experiments.
func (all runs) Having(experiments ...string) runs {
	return slices.DeleteFunc(slices.Clone(all), func(r run) bool {
		return slices.ContainsFunc(experiments, func(name string) bool { return r.Parts[name].Commit == "" })
	})
}

// Newest returns the run that measured an experiment last, or an empty run.
func (all runs) Newest(experiment string) run {
	having := all.Having(experiment)
	if len(having) == 0 {
		return run{&report.Result{}}
	}
	return slices.MaxFunc(having, func(a, b run) int {
		return a.Parts[experiment].Started.Compare(b.Parts[experiment].Started)
	})
}

// Source names the command of an experiment, and the processors and commits on which it ran.
func (all runs) Source(experiment string) string {
	return "Source: " + all.cite(experiment, all) + "."
}

// NewestSource is Source for the newest run of each experiment.
func (all runs) NewestSource(experiments ...string) string {
	var cited []string
	for _, name := range experiments {
		cited = append(cited, all.cite(name, runs{all.Newest(name)}))
	}
	return "Source: " + strings.Join(cited, "; ") + "."
}

// cite names the processors only if the pages have figures of several.
func (all runs) cite(experiment string, cited runs) string {
	var places []string
	for _, r := range cited.Having(experiment) {
		place := "at commit `" + r.Parts[experiment].Commit + "`"
		if len(all) > 1 {
			place = "on the " + r.Processor() + " " + place
		}
		places = append(places, place)
	}
	return fmt.Sprintf("`go run ./bench run --only %s`, %s", experiment, strings.Join(places, ", and "))
}

// Processor shortens the processor's model name, as in "Intel Xeon 2.00GHz".
func (r run) Processor() string {
	return strings.NewReplacer("(R)", "", "(TM)", "", " Processor", "", " CPU", "", " @", "").Replace(r.Machine["cpu"])
}

// nameFile returns the name under which the run is stored in resultsFolder.
func (r run) nameFile() string {
	return regexp.MustCompile(`[^a-z0-9.]+`).ReplaceAllString(strings.ToLower(r.Processor()), "-") + ".json"
}

// MachineOf describes where an experiment ran.
func (r run) MachineOf(experiment string) string {
	m := r.Parts[experiment].Machine
	version, _, _ := strings.Cut(m["postgresql"], " ")
	flush, _, _ := strings.Cut(m["flush"], " (")
	return fmt.Sprintf("%s cores, PostgreSQL %s, disk flush %s", m["cores"], version, flush)
}

// Find returns a figure, or nil.
func (r run) Find(experiment, name, column string) *report.Figure {
	if f, ok := r.Figure(experiment, name, column); ok {
		return &f
	}
	return nil
}

// Added returns the milliseconds that an operation adds at a percentile, or nil.
func (r run) Added(experiment, operation string, percentile float64, at pace) *report.Figure {
	return r.Find(experiment, report.AddedName(operation, percentile), at.Name)
}

// Column lists an experiment's figures under one condition.
func (r run) Column(experiment, column string) []report.Figure {
	return slices.DeleteFunc(slices.Clone(r.Figures), func(f report.Figure) bool {
		return f.Experiment != experiment || f.Column != column
	})
}

// At returns a series that had no pauses, or nil.
func (r run) At(experiment, operation string, clients int) *report.Series {
	return r.Lookup(report.Condition{Experiment: experiment, Clients: clients}, operation)
}

// formatValue formats a figure's value alone, with a number of decimals.
func formatValue(decimals int, f *report.Figure) string {
	if f == nil {
		return notMeasured
	}
	return strconv.FormatFloat(f.Value, 'f', decimals, 64)
}

// formatFigure formats a figure with its unit and interval.
func formatFigure(f *report.Figure) string {
	if f == nil {
		return notMeasured
	}
	return f.String()
}

// formatSpan formats the lowest and the highest of some values.
func formatSpan(decimals int, values []float64) string {
	if len(values) == 0 {
		return notMeasured
	}
	return fmt.Sprintf("%.*f–%.*f", decimals, slices.Min(values), decimals, slices.Max(values))
}

// formatScaled formats a figure times a factor, as a whole number with grouped digits.
func formatScaled(factor float64, f *report.Figure) string {
	if f == nil {
		return notMeasured
	}
	digits := strconv.FormatFloat(f.Value*factor, 'f', 0, 64)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

func formatMillis(micros float64) string { return fmt.Sprintf("%.2f", micros/1e3) }

// formatCPU formats the CPU time per call in milliseconds, as "PostgreSQL / server / load generator".
func formatCPU(s *report.Series) string {
	return formatMillis(s.Median(report.Database)) + " / " + formatMillis(s.Median(report.Server)) + " / " +
		formatMillis(s.Median(report.Own))
}
