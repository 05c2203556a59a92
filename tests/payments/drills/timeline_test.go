//go:build slow && nightly

package drills

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/process"
)

const rulesFile = root + "deploy/observability/alerts.yaml"

// scrape maps each series to its value. It also has Prometheus' own series, up.
type scrape map[string]float64

// scrape reads the series of the running server that the alert rules name.
func (in *installation) scrape() scrape {
	got := apiclient.Client{}.Get(in.t.Context(), in.metricsURL)
	if got.Err != nil {
		return scrape{"up": 0}
	}
	values, rules := scrape{"up": 1}, readFile(in.t, rulesFile)
	for line := range strings.Lines(got.Body) {
		name, _, _ := strings.Cut(strings.Fields(line)[0], "{")
		if strings.HasPrefix(name, "payonce_") && strings.Contains(rules, name) {
			cut := strings.LastIndex(line, " ")
			value, err := strconv.ParseFloat(strings.TrimSpace(line[cut:]), 64)
			require.NoError(in.t, err, line)
			values[line[:cut]] = value
		}
	}
	return values
}

// timeline is what Prometheus would store, with one sample a minute.
type timeline struct {
	minutes int
	series  map[string]map[int]float64
}

// add continues the timeline with a server that does in each minute what the scraped one did since its start. So its
// counters grow by their scraped values, and its gauges stay. A nil scrape means that there is no server.
func (l *timeline) add(minutes int, instance string, values scrape) {
	if l.series == nil {
		l.series = map[string]map[int]float64{}
	}
	for series, value := range values {
		name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
		series = fmt.Sprintf(`%s{job="payonce",instance=%q,%s}`, name, instance, labels)
		if l.series[series] == nil {
			l.series[series] = map[int]float64{}
		}
		for minute := l.minutes; minute < l.minutes+minutes; minute++ {
			l.series[series][minute] = value
			if strings.HasSuffix(name, "_total") || strings.HasSuffix(name, "_bucket") {
				l.series[series][minute] += l.series[series][minute-1]
			}
		}
	}
	l.minutes += minutes
}

// requireAlerts lets promtool evaluate the rules. The given alerts, each written as "NAME SEVERITY" or
// "NAME SEVERITY PROVIDER", must have fired by the timeline's end. If none is given, none may have fired.
func (l *timeline) requireAlerts(t *testing.T, alerts ...string) {
	t.Helper()
	type object = map[string]any
	var input, expected []object
	for series, values := range l.series {
		var samples []string
		for minute := range l.minutes {
			value, isPresent := values[minute]
			_, wasPresent := values[minute-1]
			switch {
			case isPresent:
				samples = append(samples, strconv.FormatFloat(value, 'f', -1, 64))
			case wasPresent:
				samples = append(samples, "stale")
			default:
				samples = append(samples, "_")
			}
		}
		input = append(input, object{"series": series, "values": strings.Join(samples, " ")})
	}
	var names []string
	for _, alert := range alerts {
		words := strings.Fields(alert)
		names = append(names, words[0])
		labels := fmt.Sprintf("alertname=%q,severity=%q", words[0], words[1])
		if len(words) > 2 {
			labels += fmt.Sprintf(",provider=%q", words[2])
		}
		expected = append(expected, object{"labels": "{" + labels + "}", "value": 1})
	}
	rules, err := filepath.Abs(rulesFile)
	require.NoError(t, err)
	fired := fmt.Sprintf(
		`group by (alertname, severity, provider) (max_over_time(ALERTS{alertstate="firing",alertname=~%q}[%dm]))`,
		cmp.Or(strings.Join(names, "|"), ".+"), l.minutes)
	content, err := yaml.Marshal(object{"rule_files": []string{rules}, "evaluation_interval": "1m", "tests": []object{{
		"interval": "1m", "input_series": input, "promql_expr_test": []object{{
			"expr": fired, "eval_time": fmt.Sprint(l.minutes-1, "m"), "exp_samples": expected,
		}},
	}}})
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "test.yaml")
	require.NoError(t, os.WriteFile(file, content, 0o600))
	if _, err = process.Run(t.Context(), "", "promtool", "test", "rules", file); err != nil {
		t.Error(err)
	}
}
