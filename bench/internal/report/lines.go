package report

import (
	"cmp"
	"fmt"
	"io"
	"strings"
)

// LinesFile is the file in a run's folder that holds the results in Go's benchmark format.
const LinesFile = "benchmark.txt"

// writeLines writes each repetition as a line of a Go benchmark, for benchstat.
func (r *Result) writeLines(w io.Writer) error {
	var lines strings.Builder
	_, _ = fmt.Fprintf(&lines, "goos: %s\n", strings.SplitN(r.Machine["os"], "/", 2)[0])
	var lastCPU string
	for i := range r.Series {
		s := &r.Series[i]
		if cpu := cmp.Or(r.Parts[s.Experiment].Machine["cpu"], r.Machine["cpu"]); cpu != lastCPU {
			lastCPU = cpu
			_, _ = fmt.Fprintf(&lines, "cpu: %s\n", cpu)
		}
		for _, repetition := range s.Repetitions {
			_, _ = fmt.Fprintf(&lines, "Benchmark%s\t%d\t%.0f ns/op\t%.0f p99-ns\n",
				s.benchmarkName(), repetition.Count, repetition.P50*1e3, repetition.P99*1e3)
		}
	}
	if _, err := io.WriteString(w, lines.String()); err != nil {
		return fmt.Errorf("write the benchmark lines: %w", err)
	}
	return nil
}

// benchmarkName returns the series' name in Go's benchmark format: without spaces, and with conditions as name=value.
func (s *Series) benchmarkName() string {
	name := strings.ToUpper(s.Experiment[:1]) + s.Experiment[1:] + "/" + strings.NewReplacer(" ", "_", "/", "_").Replace(s.Operation)
	if s.RTT != "" {
		name += "/rtt=" + s.RTT
	}
	if s.Keys > 0 {
		name += fmt.Sprintf("/keys=%d", s.Keys)
	}
	if s.Pause > 0 {
		name += "/pause=" + s.Pause.String()
	}
	if s.Rate > 0 {
		name += fmt.Sprintf("/rate=%d", s.Rate)
	}
	if s.Load > 0 {
		name += fmt.Sprintf("/load=%d", s.Load)
	}
	return fmt.Sprintf("%s/clients=%d", name, s.Clients)
}
