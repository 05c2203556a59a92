# What to do about each alert: docs/observability.md.
#
# Severity "page" means that payments are failing or money may be unaccounted for,
# so wake somebody. Severity "ticket" can wait until the next working day.
groups:
  - name: payonce
    rules:
      - alert: PayonceDown
        expr: up{job=~"payonce.*"} == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncedown

      - alert: PayonceAbsent
        # Service discovery drops a server that is gone, and PayonceDown then has nothing to match.
        expr: |
          (group by (job) (max_over_time(up{job=~"payonce.*"}[1h])) unless group by (job) (up{job=~"payonce.*"}))
          or absent(max_over_time(up{job=~"payonce.*"}[1h]))
        for: 5m
        labels: {severity: page}
        annotations:
          summary: 'Prometheus finds no server of {{ or $labels.job "payonce" }}.'
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceabsent

      - alert: PayonceNotReady
        expr: |
          sum by (job) (rate(payonce_http_requests_total{route="/readyz",status!="200"}[3m]))
            / sum by (job) (rate(payonce_http_requests_total{route="/readyz"}[3m])) > 0.5
        for: 3m
        labels: {severity: page}
        annotations:
          summary: "Most readiness probes of {{ $labels.job }} fail, so it may get no traffic: `payonce doctor`."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncenotready

      - alert: PayonceUnauthorized
        expr: |
          sum by (job) (rate(payonce_http_requests_total{route=~"/v1/.+",method="POST",status="401"}[5m])) > 0.02
          and sum by (job) (rate(payonce_http_requests_total{route=~"/v1/.+",method="POST",status="401"}[5m]))
            / sum by (job) (rate(payonce_http_requests_total{route=~"/v1/.+",method="POST"}[5m])) > 0.9
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Nearly all orders and charges at {{ $labels.job }} have no valid API key."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceunauthorized

      - alert: PayonceErrors
        expr: |
          sum by (job) (rate(payonce_http_requests_total{status=~"5..|none",route!="/readyz"}[5m]))
            / sum by (job) (rate(payonce_http_requests_total{route!="/readyz"}[5m])) > 0.05
          and sum by (job) (rate(payonce_http_requests_total{status=~"5..|none",route!="/readyz"}[5m])) > 0.05
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} fail."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceerrors

      - alert: PayonceSlow
        expr: |
          histogram_quantile(0.99, sum by (job, route, le) (
            rate(payonce_http_request_duration_seconds_bucket{route=~"/v1/.+"}[10m]))) > 10
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "One in a hundred requests to {{ $labels.route }} takes longer than {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceslow

      - alert: PayonceDatabaseUnread
        expr: payonce_db_reading_success == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot read {{ $labels.reading }} from the database."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncedatabaseunread

      - alert: PayoncePoolExhausted
        expr: |
          sum by (job, instance) (payonce_db_pool_connections{state="acquired"})
            >= sum by (job, instance) (payonce_db_pool_max_connections)
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Every database connection of {{ $labels.instance }} has been in use for five minutes."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncepoolexhausted

      - alert: PayonceInDoubt
        expr: |
          (max by (job) (payonce_keys_without_note_oldest_age_seconds)
            or max by (job) (payonce_keys_in_doubt_oldest_age_seconds)) > 900
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "For {{ $value | humanizeDuration }}, a request to {{ $labels.job }} has been in doubt."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceindoubt

      - alert: PayonceNotesOverdue
        expr: max by (job) (payonce_notes_overdue) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Your reconciler has not settled {{ $value }} keys in time."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncenotesoverdue

      - alert: PayonceDoubtDropped
        expr: max by (job) (payonce_dropped_doubts - min_over_time(payonce_dropped_doubts[1h])) > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} attempts that may have charged no longer show as in doubt."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncedoubtdropped

      - alert: PayonceReconcilerBehind
        expr: max by (job, work) (payonce_reconciler_lag_seconds) > 600
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The status query of a {{ $labels.work }} is overdue by {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncereconcilerbehind

      - alert: PayonceRefusalUnrefunded
        expr: max by (job) (payonce_refusals_unrefunded) > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} refused orders have no refund after an hour: `payonce orders list --state owed`."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncerefusalunrefunded

      - alert: PayonceExtraPaymentUnrefunded
        expr: max by (job) (payonce_extra_payments_unrefunded) > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} extra payments await their refund. Do not repay the buyers: payonce keeps sending it."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceextrapaymentunrefunded

      - alert: PayonceCasesOpen
        expr: max by (job) (payonce_cases_open) > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} cases need manual review: `payonce cases list`."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncecasesopen

      - alert: PayonceCaseDue
        expr: max by (job) (payonce_cases_next_deadline_timestamp_seconds) - time() < 259200 > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "A dispute needs a response within {{ $value | humanizeDuration }}, or its money is lost."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncecasedue

      - alert: PayonceCaseDueToday
        expr: max by (job) (payonce_cases_next_deadline_timestamp_seconds) - time() < 86400 > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "A dispute needs a response within {{ $value | humanizeDuration }}, or its money is lost."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncecaseduetoday

      - alert: PayonceStatementsOverdue
        expr: max by (job) (payonce_statements_overdue) > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} statements of providers were not read: `payonce statement`."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncestatementsoverdue

      - alert: PayonceDisputeCheckFailing
        expr: max by (job) (payonce_dispute_check_age_seconds) > 3 * 3600
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The hourly check for disputes keeps failing: `payonce reconcile`."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncedisputecheckfailing

      - alert: PayonceRecoveryOpen
        expr: max by (job) (payonce_recovery_open) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "The database may have lost commits: `payonce recover`."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncerecoveryopen

      - alert: PayonceProviderFailing
        expr: |
          sum by (job, provider) (rate(payonce_provider_calls_total{class=~"in_doubt|transient"}[10m]))
            / sum by (job, provider) (rate(payonce_provider_calls_total[10m])) > 0.2
          and sum by (job, provider) (rate(payonce_provider_calls_total{class=~"in_doubt|transient"}[10m])) > 0.02
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls of {{ $labels.provider }} fail."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceproviderfailing

      - alert: PayonceAccountRefused
        expr: |
          sum by (job, provider) (increase(payonce_account_refusals_total[30m])) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.provider }} refuses charges because of your account or its settings."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceaccountrefused

      - alert: PayonceNotificationsFailing
        expr: |
          sum by (job, provider) (rate(payonce_webhooks_total{result="notification_failed"}[5m])) > 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "Webhooks of {{ $labels.provider }} cannot be applied: paid orders look unpaid."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncenotificationsfailing

      - alert: PayonceNotificationsRefused
        expr: |
          sum by (job, provider) (rate(payonce_webhooks_total{result="notification_invalid"}[10m]))
            / sum by (job, provider) (rate(payonce_webhooks_total[10m])) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the webhooks that claim to be from {{ $labels.provider }} are refused."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncenotificationsrefused

      - alert: PayonceKeysReused
        expr: |
          sum by (job, work) (rate(payonce_claims_total{outcome="mismatch"}[15m]))
            / sum by (job, work) (rate(payonce_claims_total[15m])) > 0.02
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the {{ $labels.work }} requests reuse a key for another request."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncekeysreused

      - alert: PayonceUnguarded
        # A counter appears with its first request, which increase does not count.
        expr: |
          sum by (job, route, reason) (
            increase(payonce_unguarded_keys_total[30m]) > 0
            or (payonce_unguarded_keys_total unless payonce_unguarded_keys_total offset 30m)) > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "Requests with a key pass the route {{ $labels.route }} unguarded: {{ $labels.reason }}."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceunguarded

      - alert: PayonceOutboxBehind
        expr: max by (job) (payonce_outbox_oldest_age_seconds) > 900
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A message to your shop has not been delivered for {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceoutboxbehind

      - alert: PayoncePurgeBehind
        # pg_cron purges once a night, so up to a day is normal.
        expr: max by (job) (payonce_purge_lag_seconds) > 48 * 3600
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "Keys that expired {{ $value | humanizeDuration }} ago are not deleted."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncepurgebehind

      - alert: PayonceSnapshotOld
        expr: max by (job) (payonce_db_oldest_snapshot_age_transactions) > 50000
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "A snapshot is {{ $value }} transactions old, and slows the queues: `payonce doctor`."
          runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncesnapshotold
