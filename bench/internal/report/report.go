// Package report stores the measurements of a benchmark run as JSON. It also computes differences and ratios between
// measurements, with confidence intervals.
package report

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/payonce/payonce/bench/internal/load"
)

// FileName is the name of a run's JSON in a folder that holds only that run.
const FileName = "result.json"

// Result is one run.
type Result struct {
	Started  time.Time         `json:"started"`
	Took     string            `json:"took"`
	Scale    float64           `json:"scale"`
	Machine  map[string]string `json:"machine"`
	Settings map[string]string `json:"settings"`
	Series   []Series          `json:"series"`
	Figures  []Figure          `json:"figures"`
	// Parts has an entry for each experiment. The experiments may have been run at different times.
	Parts map[string]Part `json:"parts"`
}

// Part says on what code, and for how long, an experiment ran.
type Part struct {
	Commit  string    `json:"commit"`
	Started time.Time `json:"started"`
	// Release is the version that the experiment's figures call "release", if it compares with one.
	Release string  `json:"release,omitempty"`
	Took    string  `json:"took"`
	Scale   float64 `json:"scale"`
	// Stolen is the share of CPU time that the hypervisor gave to other virtual machines during the experiment.
	Stolen string `json:"stolen"`
	// Machine describes the machine on which this part ran.
	Machine map[string]string `json:"machine"`
}

// Series is one operation measured under one set of conditions.
type Series struct {
	// Experiment is the experiment's name, such as latency or peak.
	Experiment string `json:"experiment"`
	Operation  string `json:"operation"`
	Clients    int    `json:"clients,omitempty"`
	// Pause is the time between a response and the next call, if there is one.
	Pause       time.Duration `json:"pause_ns,omitempty"`
	Repetitions []Repetition  `json:"repetitions"`
	// Histogram holds all repetitions' latencies in nanoseconds, in
	// HdrHistogram's V2 compressed encoding, base64.
	Histogram string `json:"histogram"`

	merged *hdrhistogram.Histogram
	// rounds has a histogram for each repetition. It is not stored.
	rounds []*hdrhistogram.Histogram
}

// Repetition summarizes one uninterrupted measurement of an operation. Latencies are in microseconds.
type Repetition struct {
	Count     int64   `json:"count"`
	PerSecond float64 `json:"per_second"`
	P50       float64 `json:"p50_us"`
	P99       float64 `json:"p99_us"`
	// The average CPU time per call; see load.Work.
	Database float64 `json:"database_cpu_us,omitempty"`
	Server   float64 `json:"server_cpu_us,omitempty"`
	Own      float64 `json:"own_cpu_us,omitempty"`
}

// Figure is a single result, such as a ratio, a size or the difference between two latencies.
type Figure struct {
	Experiment string  `json:"experiment"`
	Name       string  `json:"name"`
	Value      float64 `json:"value"`
	Unit       string  `json:"unit"`
	// Column distinguishes figures of the same name that were measured under different conditions, such as "200/s".
	Column string `json:"column,omitempty"`
	// Interval optionally holds a lower and an upper bound. Note says what they are, such as a confidence interval.
	Interval []float64 `json:"interval,omitempty"`
	// Note explains how the number was obtained, if that is not obvious.
	Note string `json:"note,omitempty"`
}

// Condition describes the conditions under which a series was measured.
type Condition struct {
	Experiment string
	Clients    int
	Pause      time.Duration
}

// NewSeries summarizes the samples that were measured for one operation.
func NewSeries(condition Condition, operation string, samples []load.Sample) (Series, error) {
	s := Series{
		Experiment: condition.Experiment, Operation: operation, Clients: condition.Clients,
		Pause: condition.Pause, merged: load.NewHistogram(),
	}
	for _, sample := range samples {
		h := sample.Histogram
		perCall := func(all time.Duration) float64 { return float64(all) / 1e3 / float64(max(h.TotalCount(), 1)) }
		s.Repetitions = append(s.Repetitions, Repetition{
			Count: h.TotalCount(), PerSecond: sample.Rate(), P50: micros(h, 50), P99: micros(h, 99),
			Database: perCall(sample.Work.Database), Server: perCall(sample.Work.Server), Own: perCall(sample.Work.Own),
		})
		s.merged.Merge(h)
		s.rounds = append(s.rounds, h)
	}
	encoded, err := s.merged.Encode(hdrhistogram.V2CompressedEncodingCookieBase)
	if err != nil {
		return Series{}, fmt.Errorf("encode the histogram of %s: %w", operation, err)
	}
	s.Histogram = base64.StdEncoding.EncodeToString(encoded)
	return s, nil
}

func micros(h *hdrhistogram.Histogram, quantile float64) float64 {
	return float64(h.ValueAtQuantile(quantile)) / 1e3
}

// Condition is what the series was measured under.
func (s *Series) Condition() Condition {
	return Condition{Experiment: s.Experiment, Clients: s.Clients, Pause: s.Pause}
}

// Quantile returns a percentile (0 to 100) of the latencies of all repetitions, in microseconds.
func (s *Series) Quantile(quantile float64) float64 { return micros(s.merged, quantile) }

// Count is the number of calls.
func (s *Series) Count() int64 { return s.merged.TotalCount() }

// PerSecond is the median number of completed calls per second.
func (s *Series) PerSecond() float64 { return s.Median(PerSecond) }

// Median is the median of the repetitions' values.
func (s *Series) Median(value func(Repetition) float64) float64 { return Median(s.each(value)) }

func (s *Series) each(value func(Repetition) float64) []float64 {
	values := make([]float64, 0, len(s.Repetitions))
	for _, repetition := range s.Repetitions {
		values = append(values, value(repetition))
	}
	return values
}

// P50 is the median of a repetition.
func P50(r Repetition) float64 { return r.P50 }

// PerSecond is the rate of a repetition.
func PerSecond(r Repetition) float64 { return r.PerSecond }

// Database returns PostgreSQL's CPU time per call.
func Database(r Repetition) float64 { return r.Database }

// Server returns the handlers' CPU time per call, or 0 if they did not run in a separate process.
func Server(r Repetition) float64 { return r.Server }

// Own returns the CPU time per call of the benchmark's own process.
func Own(r Repetition) float64 { return r.Own }

func paired(of, to *Series, value func(Repetition) float64, join func(a, b float64) float64) []float64 {
	a, b := of.each(value), to.each(value)
	joined := make([]float64, min(len(a), len(b)))
	for i := range joined {
		joined[i] = join(a[i], b[i])
	}
	return joined
}

// Median returns the median of values, or 0 if there are none.
func Median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	middle := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[middle]
	}
	return (sorted[middle-1] + sorted[middle]) / 2
}

// Lookup returns the series of an operation under a condition, or nil if the run did not measure it.
func (r *Result) Lookup(condition Condition, operation string) *Series {
	for i := range r.Series {
		s := &r.Series[i]
		if s.Operation == operation && s.Condition() == condition {
			return s
		}
	}
	return nil
}

// Figure returns a figure by its experiment, name and column.
func (r *Result) Figure(experiment, name, column string) (Figure, bool) {
	for _, f := range r.Figures {
		if f.Experiment == experiment && f.Name == name && f.Column == column {
			return f, true
		}
	}
	return Figure{}, false
}

// Write stores the run in a file, and creates the file's folder if necessary.
func (r *Result) Write(file string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
		return fmt.Errorf("make the folder of the results: %w", err)
	}
	encoded, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode the results: %w", err)
	}
	// Put each series and each figure on its own line.
	encoded = bytes.ReplaceAll(encoded, []byte(`{"experiment":`), []byte("\n"+`{"experiment":`))
	if err := os.WriteFile(file, append(encoded, '\n'), 0o600); err != nil {
		return fmt.Errorf("store the results: %w", err)
	}
	return nil
}

// Read loads a run from its file.
func Read(path string) (*Result, error) {
	encoded, err := os.ReadFile(path) //nolint:gosec // the caller's own file
	if err != nil {
		return nil, fmt.Errorf("read results: %w", err)
	}
	var r Result
	if err := json.Unmarshal(encoded, &r); err != nil {
		return nil, fmt.Errorf("read results of %s: %w", path, err)
	}
	if len(r.Series)+len(r.Figures) == 0 {
		return nil, fmt.Errorf("read results of %s: %w", path, errors.New("it holds no series"))
	}
	return &r, r.decode()
}

func (r *Result) decode() error {
	for i := range r.Series {
		raw, err := base64.StdEncoding.DecodeString(r.Series[i].Histogram)
		if err != nil {
			return fmt.Errorf("decode the histogram of %s: %w", r.Series[i].Operation, err)
		}
		if r.Series[i].merged, err = hdrhistogram.Decode(raw); err != nil {
			return fmt.Errorf("decode the histogram of %s: %w", r.Series[i].Operation, err)
		}
	}
	return nil
}

// Add merges another result into this one. Its parts replace earlier parts of the same experiments.
func (r *Result) Add(other *Result) {
	if r.Parts == nil {
		r.Parts = map[string]Part{}
	}
	for name, part := range other.Parts {
		r.Parts[name] = part
		r.Series = slices.DeleteFunc(r.Series, func(s Series) bool { return s.Experiment == name })
		r.Figures = slices.DeleteFunc(r.Figures, func(f Figure) bool { return f.Experiment == name })
	}
	r.Series = append(r.Series, other.Series...)
	r.Figures = append(r.Figures, other.Figures...)
}

// Save adds the result to what the file already holds.
func (r *Result) Save(file string) error {
	stored, err := Read(file)
	if errors.Is(err, os.ErrNotExist) {
		return r.Write(file)
	}
	if err != nil {
		return err
	}
	stored.Add(r)
	stored.Took = r.Took
	return stored.Write(file)
}

// Of lists the series of an experiment, in the order in which they were measured.
func (r *Result) Of(experiment string) []*Series {
	var found []*Series
	for i := range r.Series {
		if r.Series[i].Experiment == experiment {
			found = append(found, &r.Series[i])
		}
	}
	return found
}
