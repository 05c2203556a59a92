package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/payonce/payonce/internal/database/postgres"
)

// WatchBatcher adds the metrics of a server's Batcher.
func (m *Metrics) WatchBatcher(batcher *postgres.Batcher) {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("payonce_db_"+name, help, labels, nil)
	}
	calls := desc("calls_total", "Queued database calls, by whether they shared a transaction.", "mode")
	batches := desc("batches_total", "Transactions shared by several calls, by result.", "result")
	queued := desc("queue_calls", "Database calls that wait to be sent.")
	limit := desc("batch_size_limit", "Current bound on the calls in one batch.")
	m.registry.MustRegister(prometheus.CollectorFunc(func(metrics chan<- prometheus.Metric) {
		stats := batcher.Stats()
		count := func(desc *prometheus.Desc, label string, value int64) {
			metrics <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(value), label)
		}
		count(calls, "single", stats.SingleCalls)
		count(calls, "batched", stats.BatchedCalls)
		count(batches, "committed", stats.Batches)
		count(batches, "rolled_back", stats.RolledBack)
		count(batches, "lost", stats.Lost)
		count(batches, "refused", stats.Refused)
		metrics <- prometheus.MustNewConstMetric(queued, prometheus.GaugeValue, float64(stats.Queued))
		metrics <- prometheus.MustNewConstMetric(limit, prometheus.GaugeValue, float64(stats.SizeLimit))
	}))
}
