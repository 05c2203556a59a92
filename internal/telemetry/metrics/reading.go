package metrics

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/payonce/payonce/internal/database/postgres"
)

// Reading is a query that returns one row at scrape time. Each column must be a double precision, and becomes one
// gauge. Null and negative values count as 0.
type Reading struct {
	Name   string
	SQL    string
	Gauges []Gauge
	// Optional means that the gauges are left out, without a failure, if the role may not run the query.
	Optional bool
}

// Gauge describes the metric for one column of a Reading's query. Label, if set, holds the name and the value of a
// Prometheus label.
type Gauge struct {
	Name  string
	Help  string
	Label [2]string
}

const (
	// scrapeWait limits how long a scrape waits for the database. Prometheus gives up after 10 seconds by default.
	scrapeWait = 5 * time.Second
	// readTimeout limits one query. A result that is too late for one scrape serves the next.
	readTimeout = time.Minute
	// A result is cached for freshFor, or for the query's duration multiplied by freshTimes if that is longer. So a
	// query that takes 3 seconds runs at most once a minute, which limits the load on a large table.
	freshFor   = 15 * time.Second
	freshTimes = 20
)

// reader runs the queries at scrape time. Concurrent scrapes share each query.
type reader struct {
	readings []*cached
	success  *prometheus.Desc
	age      *prometheus.Desc
}

func newReader(pool *pgxpool.Pool, log *slog.Logger, readings []Reading) *reader {
	r := &reader{
		success: prometheus.NewDesc("payonce_db_reading_success",
			"1 when the newest reading from the database succeeded, else 0.", []string{"reading"}, nil),
		age: prometheus.NewDesc("payonce_db_reading_age_seconds",
			"Age of the newest reading from the database.", []string{"reading"}, nil),
	}
	for _, reading := range readings {
		one := &cached{pool: pool, log: log, reading: reading}
		for _, gauge := range reading.Gauges {
			var label prometheus.Labels
			if gauge.Label[0] != "" {
				label = prometheus.Labels{gauge.Label[0]: gauge.Label[1]}
			}
			one.descriptions = append(one.descriptions, prometheus.NewDesc("payonce_"+gauge.Name, gauge.Help, nil, label))
		}
		r.readings = append(r.readings, one)
	}
	return r
}

// Describe implements prometheus.Collector.
func (r *reader) Describe(descriptions chan<- *prometheus.Desc) {
	descriptions <- r.success
	descriptions <- r.age
	for _, one := range r.readings {
		for _, description := range one.descriptions {
			descriptions <- description
		}
	}
}

// Collect implements prometheus.Collector.
func (r *reader) Collect(metrics chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, value float64, labels ...string) {
		metrics <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labels...)
	}
	timeout := time.After(scrapeWait)
	var running []<-chan struct{}
	for _, one := range r.readings {
		running = append(running, one.refresh())
	}
	for _, done := range running {
		select {
		case <-done:
		case <-timeout:
			timeout = closed
		}
	}
	for _, one := range r.readings {
		values, at, failed := one.last()
		if failed {
			gauge(r.success, 0, one.reading.Name)
			continue
		}
		if values == nil {
			continue // the first reading is still running, or an optional one is unavailable
		}
		gauge(r.success, 1, one.reading.Name)
		gauge(r.age, time.Since(at).Seconds(), one.reading.Name)
		for i, value := range values {
			gauge(one.descriptions[i], value)
		}
	}
}

// closed is a closed channel, which acts as a timeout that has already expired.
var closed = func() <-chan time.Time {
	over := make(chan time.Time)
	close(over)
	return over
}()

// cached is a Reading with its last result.
type cached struct {
	pool         *pgxpool.Pool
	log          *slog.Logger
	reading      Reading
	descriptions []*prometheus.Desc

	mu      sync.Mutex
	running chan struct{} // closed when the latest query has ended
	values  []float64
	at      time.Time
	took    time.Duration
	failed  bool
}

func (c *cached) last() (values []float64, at time.Time, failed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.values, c.at, c.failed
}

// refresh starts the query, unless its result is still fresh or it is already running. The returned channel is closed
// once the query has ended.
func (c *cached) refresh() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	fresh := max(freshFor, freshTimes*c.took)
	switch {
	case c.running != nil && !isClosed(c.running):
	case c.values != nil && time.Since(c.at) < fresh:
	default:
		c.running = make(chan struct{})
		go c.read(c.running)
	}
	return c.running
}

func isClosed(done chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

func (c *cached) read(done chan struct{}) {
	defer close(done)
	start := time.Now()
	values, err := c.ask()
	if err != nil {
		c.log.Warn("could not read metrics from the database; will retry at the next scrape", "error", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.values, c.at, c.took, c.failed = values, time.Now(), time.Since(start), err != nil
}

func (c *cached) ask() ([]float64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	columns := make([]*float64, len(c.reading.Gauges))
	targets := make([]any, len(columns))
	for i := range columns {
		targets[i] = &columns[i]
	}
	err := c.pool.QueryRow(ctx, c.reading.SQL).Scan(targets...)
	if c.reading.Optional && postgres.IsDenied(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", c.reading.Name, err)
	}
	values := make([]float64, len(columns))
	for i, column := range columns {
		if column != nil {
			values[i] = max(0, *column)
		}
	}
	return values, nil
}
