package payments

import "github.com/payonce/payonce/internal/telemetry/metrics"

// BacklogMetrics reads the amount of waiting work from schema payments.
var BacklogMetrics = metrics.Reading{
	Name: "backlog",
	SQL: `SELECT b.due_charges::double precision, b.due_refunds::double precision,
       extract(epoch FROM pg_catalog.clock_timestamp() - b.oldest_due_charge)::double precision,
       extract(epoch FROM pg_catalog.clock_timestamp() - b.oldest_due_refund)::double precision,
       b.undelivered::double precision,
       extract(epoch FROM pg_catalog.clock_timestamp() - b.oldest_effect)::double precision,
       b.open_cases::double precision,
       extract(epoch FROM pg_catalog.clock_timestamp() - b.oldest_case)::double precision,
       extract(epoch FROM payments.next_deadline())::double precision,
       payments.statement_overdue()::double precision,
       extract(epoch FROM payments.dispute_check_age())::double precision,
       (r.since IS NOT NULL)::int::double precision, r.waiting::double precision,
       d.refusals::double precision, d.extras::double precision
  FROM payments.backlog() AS b CROSS JOIN payments.count_late_debts() AS d
  LEFT JOIN payments.recovery_status() AS r ON r.ended_at IS NULL`,
	Gauges: []metrics.Gauge{
		{Name: "reconciler_due", Help: dueHelp, Label: [2]string{"work", string(metrics.Charge)}},
		{Name: "reconciler_due", Help: dueHelp, Label: [2]string{"work", string(metrics.Refund)}},
		{Name: "reconciler_lag_seconds", Help: lagHelp, Label: [2]string{"work", string(metrics.Charge)}},
		{Name: "reconciler_lag_seconds", Help: lagHelp, Label: [2]string{"work", string(metrics.Refund)}},
		{Name: "outbox_undelivered", Help: "Undelivered merchant webhooks."},
		{Name: "outbox_oldest_age_seconds", Help: "Age of the oldest undelivered merchant webhook."},
		{Name: "cases_open", Help: "Open cases."},
		{Name: "cases_oldest_age_seconds", Help: "Age of the oldest open case."},
		{Name: "cases_next_deadline_timestamp_seconds", Help: "Unix time by which the next open case needs a response, such as a dispute; 0: no case has a deadline."},
		{Name: "statements_overdue", Help: "Providers' statements that should have been read a day ago and were not."},
		{Name: "dispute_check_age_seconds", Help: "Time since the last complete check of every provider account for disputes."},
		{Name: "recovery_open", Help: "1 while a recovery window is open: the database may have lost commits."},
		{Name: "recovery_orders_waiting", Help: "Orders that wait for a look-up at the providers in the open recovery window."},
		{Name: "refusals_unrefunded", Help: "Orders that were refused over an hour ago, and are not refunded."},
		{Name: "extra_payments_unrefunded", Help: "Extra payments whose refund is not accepted after an hour."},
	},
}

const (
	dueHelp = "Charges or refunds that are past the time of their next status query."
	lagHelp = "Time since the oldest of them was due."
)
