# Unit tests of alerts.yaml: promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  - name: "PayonceDown: An instance that does not answer, and one that does."
    interval: 1m
    input_series:
      - series: 'up{job="payonce",instance="a"}'
        values: '1 1 0x10'
      - series: 'up{job="payonce-proxy",instance="b"}'
        values: '1x20'
      - series: 'up{job="node",instance="a"}'
        values: '0x20'
    alert_rule_test:
      - eval_time: 5m
        alertname: PayonceDown
        exp_alerts:
          - exp_labels: {severity: page, instance: a, job: payonce}
            exp_annotations:
              summary: "a cannot be scraped."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncedown

  - name: "PayonceDown: A restart is over before anybody is woken."
    interval: 1m
    input_series:
      - series: 'up{job="payonce",instance="a"}'
        values: '1 0 1x10'
    alert_rule_test:
      - eval_time: 3m
        alertname: PayonceDown
        exp_alerts: []

  - name: "PayonceAbsent: The servers are gone, and the console stays."
    interval: 1m
    input_series:
      - series: 'up{job="payonce",instance="a"}'
        values: '1x10 stale'
      - series: 'up{job="payonce-console",instance="b"}'
        values: '1x30'
    alert_rule_test:
      - eval_time: 10m
        alertname: PayonceAbsent
        exp_alerts: []
      - eval_time: 17m
        alertname: PayonceAbsent
        exp_alerts:
          - exp_labels: {severity: page, job: payonce}
            exp_annotations:
              summary: "Prometheus finds no server of payonce."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceabsent

  - name: "PayonceAbsent: No job has a name that the rules select."
    interval: 1m
    input_series:
      - series: 'up{job="payments",instance="a"}'
        values: '1x30'
    alert_rule_test:
      - eval_time: 10m
        alertname: PayonceAbsent
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: "Prometheus finds no server of payonce."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceabsent

  - name: "PayonceNotReady: Only probes arrive, and they begin to fail."
    interval: 1m
    input_series:
      - series: 'payonce_http_requests_total{job="payonce",instance="a",route="/readyz",method="GET",status="200"}'
        values: '0+12x10 120x20'
      - series: 'payonce_http_requests_total{job="payonce",instance="a",route="/readyz",method="GET",status="503"}'
        values: '0x10 12+12x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: PayonceNotReady
        exp_alerts: []
      - eval_time: 16m
        alertname: PayonceNotReady
        exp_alerts:
          - exp_labels: {severity: page, job: payonce}
            exp_annotations:
              summary: "Most readiness probes of payonce fail, so it may get no traffic: `payonce doctor`."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncenotready

  - name: "PayonceUnauthorized: A stranger beside a working shop, and then the shop's key is revoked."
    interval: 1m
    input_series:
      - series: 'payonce_http_requests_total{job="payonce",instance="a",route="/v1/charges",method="POST",status="201"}'
        values: '0+5x20 100x30'
      - series: 'payonce_http_requests_total{job="payonce",instance="a",route="/v1/charges",method="POST",status="401"}'
        values: '0+10x50'
    alert_rule_test:
      - eval_time: 20m
        alertname: PayonceUnauthorized
        exp_alerts: []
      - eval_time: 36m
        alertname: PayonceUnauthorized
        exp_alerts:
          - exp_labels: {severity: page, job: payonce}
            exp_annotations:
              summary: "Nearly all orders and charges at payonce have no valid API key."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceunauthorized

  - name: "PayonceErrors: One request in ten fails."
    interval: 1m
    input_series:
      - series: 'payonce_http_requests_total{job="payonce",instance="a",route="/v1/charges",method="POST",status="201"}'
        values: '0+90x20'
      - series: 'payonce_http_requests_total{job="payonce",instance="a",route="/v1/charges",method="POST",status="503"}'
        values: '0+10x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: PayonceErrors
        exp_alerts:
          - exp_labels: {severity: page, job: payonce}
            exp_annotations:
              summary: "10% of the requests to payonce fail."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceerrors

  - name: "PayonceErrors: Cut connections count, too."
    interval: 1m
    input_series:
      - series: 'payonce_http_requests_total{job="payonce",instance="a",route="/v1/charges",method="POST",status="201"}'
        values: '0+50x20'
      - series: 'payonce_http_requests_total{job="payonce",instance="a",route="/v1/charges",method="POST",status="none"}'
        values: '0+50x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: PayonceErrors
        exp_alerts:
          - exp_labels: {severity: page, job: payonce}
            exp_annotations:
              summary: "50% of the requests to payonce fail."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceerrors

  - name: "PayonceErrors: A client that sends nonsense, and a server that drains, are no errors."
    interval: 1m
    input_series:
      - series: 'payonce_http_requests_total{job="payonce",instance="a",route="/v1/charges",method="POST",status="422"}'
        values: '0+90x20'
      - series: 'payonce_http_requests_total{job="payonce",instance="a",route="/readyz",method="POST",status="503"}'
        values: '0+90x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: PayonceErrors
        exp_alerts: []

  - name: "PayonceErrors: One failure among few requests wakes nobody."
    interval: 1m
    input_series:
      - series: 'payonce_http_requests_total{job="payonce",instance="a",route="/v1/charges",method="POST",status="201"}'
        values: '0+1x20'
      - series: 'payonce_http_requests_total{job="payonce",instance="a",route="/v1/charges",method="POST",status="503"}'
        values: '0 0 0 0 0 0 1x14'
    alert_rule_test:
      - eval_time: 12m
        alertname: PayonceErrors
        exp_alerts: []

  - name: "PayonceSlow: A tenth of the charges takes up to 30 s; a stream in front of the proxy may take as long as it likes."
    interval: 1m
    input_series:
      - series: 'payonce_http_request_duration_seconds_bucket{job="payonce",instance="a",route="/v1/charges",le="10"}'
        values: '0+90x40'
      - series: 'payonce_http_request_duration_seconds_bucket{job="payonce",instance="a",route="/v1/charges",le="30"}'
        values: '0+100x40'
      - series: 'payonce_http_request_duration_seconds_bucket{job="payonce",instance="a",route="/v1/charges",le="+Inf"}'
        values: '0+100x40'
      - series: 'payonce_http_request_duration_seconds_bucket{job="payonce",instance="a",route="unguarded",le="10"}'
        values: '0x40'
      - series: 'payonce_http_request_duration_seconds_bucket{job="payonce",instance="a",route="unguarded",le="30"}'
        values: '0+100x40'
      - series: 'payonce_http_request_duration_seconds_bucket{job="payonce",instance="a",route="unguarded",le="+Inf"}'
        values: '0+100x40'
    alert_rule_test:
      - eval_time: 25m
        alertname: PayonceSlow
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce, route: /v1/charges}
            exp_annotations:
              summary: "One in a hundred requests to /v1/charges takes longer than 28s."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceslow

  - name: "PayonceDatabaseUnread"
    interval: 1m
    input_series:
      - series: 'payonce_db_reading_success{job="payonce",instance="a",reading="keys"}'
        values: '1 0x20'
      - series: 'payonce_db_reading_success{job="payonce",instance="a",reading="backlog"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 8m
        alertname: PayonceDatabaseUnread
        exp_alerts:
          - exp_labels: {severity: page, instance: a, job: payonce, reading: keys}
            exp_annotations:
              summary: "a cannot read keys from the database."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncedatabaseunread

  - name: "PayoncePoolExhausted"
    interval: 1m
    input_series:
      - series: 'payonce_db_pool_connections{job="payonce",instance="a",state="acquired"}'
        values: '4x20'
      - series: 'payonce_db_pool_connections{job="payonce",instance="a",state="idle"}'
        values: '0x20'
      - series: 'payonce_db_pool_max_connections{job="payonce",instance="a"}'
        values: '4x20'
      - series: 'payonce_db_pool_connections{job="payonce",instance="b",state="acquired"}'
        values: '3x20'
      - series: 'payonce_db_pool_max_connections{job="payonce",instance="b"}'
        values: '4x20'
    alert_rule_test:
      - eval_time: 6m
        alertname: PayoncePoolExhausted
        exp_alerts:
          - exp_labels: {severity: page, instance: a, job: payonce}
            exp_annotations:
              summary: "Every database connection of a has been in use for five minutes."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncepoolexhausted

  - name: "PayonceInDoubt: Every instance reads the same database: one alert."
    interval: 1m
    input_series:
      - series: 'payonce_keys_in_doubt_oldest_age_seconds{job="payonce",instance="a"}'
        values: '0+60x40'
      - series: 'payonce_keys_in_doubt_oldest_age_seconds{job="payonce",instance="b"}'
        values: '0+60x40'
    alert_rule_test:
      - eval_time: 25m
        alertname: PayonceInDoubt
        exp_alerts:
          - exp_labels: {severity: page, job: payonce}
            exp_annotations:
              summary: "For 25m 0s, a request to payonce has been in doubt."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceindoubt

  - name: "PayonceInDoubt: What the reconciler ends in time wakes nobody."
    interval: 1m
    input_series:
      - series: 'payonce_keys_in_doubt_oldest_age_seconds{job="payonce",instance="a"}'
        values: '0+60x10 0x30'
    alert_rule_test:
      - eval_time: 25m
        alertname: PayonceInDoubt
        exp_alerts: []

  - name: "Keys with a note wake somebody only when they are overdue."
    interval: 1m
    input_series:
      - series: 'payonce_keys_in_doubt_oldest_age_seconds{job="payonce",instance="a"}'
        values: '0+60x40'
      - series: 'payonce_keys_without_note_oldest_age_seconds{job="payonce",instance="a"}'
        values: '0x40'
      - series: 'payonce_notes_overdue{job="payonce",instance="a"}'
        values: '0x30 2x10'
    alert_rule_test:
      - eval_time: 25m
        alertname: PayonceInDoubt
        exp_alerts: []
      - eval_time: 40m
        alertname: PayonceNotesOverdue
        exp_alerts:
          - exp_labels: {severity: page, job: payonce}
            exp_annotations:
              summary: "Your reconciler has not settled 2 keys in time."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncenotesoverdue

  - name: "PayonceUnguarded"
    interval: 1m
    input_series:
      - series: 'payonce_unguarded_keys_total{job="payonce-proxy",instance="a",route="/pay",reason="no_scope"}'
        values: '_x5 1x50 2x10'
    alert_rule_test:
      - eval_time: 10m
        alertname: PayonceUnguarded
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce-proxy, route: /pay, reason: no_scope}
            exp_annotations:
              summary: "Requests with a key pass the route /pay unguarded: no_scope."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceunguarded
      - eval_time: 50m
        alertname: PayonceUnguarded
        exp_alerts: []
      - eval_time: 60m
        alertname: PayonceUnguarded
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce-proxy, route: /pay, reason: no_scope}
            exp_annotations:
              summary: "Requests with a key pass the route /pay unguarded: no_scope."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceunguarded

  - name: "PayonceDoubtDropped"
    interval: 1m
    input_series:
      - series: 'payonce_dropped_doubts{job="payonce",instance="a"}'
        values: '5x10 7x10'
    alert_rule_test:
      - eval_time: 9m
        alertname: PayonceDoubtDropped
        exp_alerts: []
      - eval_time: 15m
        alertname: PayonceDoubtDropped
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce}
            exp_annotations:
              summary: "2 attempts that may have charged no longer show as in doubt."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncedoubtdropped

  - name: "PayonceReconcilerBehind"
    interval: 1m
    input_series:
      - series: 'payonce_reconciler_lag_seconds{job="payonce",instance="a",work="charge"}'
        values: '0+60x40'
      - series: 'payonce_reconciler_lag_seconds{job="payonce",instance="a",work="refund"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 20m
        alertname: PayonceReconcilerBehind
        exp_alerts:
          - exp_labels: {severity: page, job: payonce, work: charge}
            exp_annotations:
              summary: "The status query of a charge is overdue by 20m 0s."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncereconcilerbehind

  - name: "PayonceRefusalUnrefunded"
    interval: 1m
    input_series:
      - series: 'payonce_refusals_unrefunded{job="payonce",instance="a"}'
        values: '0x5 2x10'
      - series: 'payonce_refusals_unrefunded{job="payonce",instance="b"}'
        values: '0x5 2x10'
    alert_rule_test:
      - eval_time: 4m
        alertname: PayonceRefusalUnrefunded
        exp_alerts: []
      - eval_time: 10m
        alertname: PayonceRefusalUnrefunded
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce}
            exp_annotations:
              summary: "2 refused orders have no refund after an hour: `payonce orders list --state owed`."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncerefusalunrefunded

  - name: "PayonceSnapshotOld"
    interval: 1m
    input_series:
      - series: 'payonce_db_oldest_snapshot_age_transactions{job="payonce",instance="a"}'
        values: '0+10000x60'
      - series: 'payonce_db_oldest_snapshot_age_transactions{job="payonce-short-dump",instance="a"}'
        values: '0x19 0+10000x25 0x15'
      - series: 'payonce_db_oldest_snapshot_age_transactions{job="payonce-quiet-shop",instance="a"}'
        values: '0+100x60'
    alert_rule_test:
      - eval_time: 30m
        alertname: PayonceSnapshotOld
        exp_alerts: []
      - eval_time: 45m
        alertname: PayonceSnapshotOld
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce}
            exp_annotations:
              summary: "A snapshot is 450000 transactions old, and slows the queues: `payonce doctor`."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncesnapshotold

  - name: "PayonceCasesOpen"
    interval: 1m
    input_series:
      - series: 'payonce_cases_open{job="payonce",instance="a"}'
        values: '0x5 2x10'
      - series: 'payonce_cases_open{job="payonce",instance="b"}'
        values: '0x5 2x10'
    alert_rule_test:
      - eval_time: 10m
        alertname: PayonceCasesOpen
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce}
            exp_annotations:
              summary: "2 cases need manual review: `payonce cases list`."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncecasesopen

  - name: "PayonceCaseDue: Over three days are left, then less than three, then less than one; no deadline is no alert."
    interval: 1m
    input_series:
      - series: 'payonce_cases_next_deadline_timestamp_seconds{job="payonce",instance="a"}'
        # The deadline moves closer, because promtool would evaluate every rule for each minute of four days.
        values: '274200x14 174000x9 45000x9 0x9' # 76, 48 and 12 hours after the minutes 10, 20 and 30
    alert_rule_test:
      - eval_time: 10m
        alertname: PayonceCaseDue
        exp_alerts: []
      - eval_time: 20m
        alertname: PayonceCaseDue
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce}
            exp_annotations:
              summary: "A dispute needs a response within 2d 0h 0m 0s, or its money is lost."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncecasedue
      - eval_time: 20m
        alertname: PayonceCaseDueToday
        exp_alerts: []
      - eval_time: 30m
        alertname: PayonceCaseDueToday
        exp_alerts:
          - exp_labels: {severity: page, job: payonce}
            exp_annotations:
              summary: "A dispute needs a response within 12h 0m 0s, or its money is lost."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncecaseduetoday
      - eval_time: 40m
        alertname: PayonceCaseDue
        exp_alerts: []

  - name: "PayonceStatementsOverdue: One that is read within the hour is no alert."
    interval: 1m
    input_series:
      - series: 'payonce_statements_overdue{job="payonce",instance="a"}'
        values: '1x30 0x30 2x90'
    alert_rule_test:
      - eval_time: 30m
        alertname: PayonceStatementsOverdue
        exp_alerts: []
      - eval_time: 2h30m
        alertname: PayonceStatementsOverdue
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce}
            exp_annotations:
              summary: "2 statements of providers were not read: `payonce statement`."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncestatementsoverdue

  - name: "PayonceRecoveryOpen: It fires after a minute, and ends with the window."
    interval: 1m
    input_series:
      - series: 'payonce_recovery_open{job="payonce",instance="a"}'
        values: '0 1 1 0 0'
    alert_rule_test:
      - eval_time: 2m
        alertname: PayonceRecoveryOpen
        exp_alerts:
          - exp_labels: {severity: page, job: payonce}
            exp_annotations:
              summary: "The database may have lost commits: `payonce recover`."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncerecoveryopen
      - eval_time: 4m
        alertname: PayonceRecoveryOpen
        exp_alerts: []

  - name: "PayonceProviderFailing: A third of the calls of one provider; buyers who are refused are no fault of the other."
    interval: 1m
    input_series:
      - series: 'payonce_provider_calls_total{job="payonce",instance="a",provider="alipay",operation="charge",class="succeeded"}'
        values: '0+20x40'
      - series: 'payonce_provider_calls_total{job="payonce",instance="a",provider="alipay",operation="charge",class="in_doubt"}'
        values: '0+6x40'
      - series: 'payonce_provider_calls_total{job="payonce",instance="a",provider="alipay",operation="charge",class="transient"}'
        values: '0+4x40'
      - series: 'payonce_provider_calls_total{job="payonce",instance="a",provider="stripe",operation="charge",class="succeeded"}'
        values: '0+20x40'
      - series: 'payonce_provider_calls_total{job="payonce",instance="a",provider="stripe",operation="charge",class="terminal"}'
        values: '0+20x40'
    alert_rule_test:
      - eval_time: 20m
        alertname: PayonceProviderFailing
        exp_alerts:
          - exp_labels: {severity: page, job: payonce, provider: alipay}
            exp_annotations:
              summary: "33.33% of the calls of alipay fail."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceproviderfailing

  - name: "PayonceDisputeCheckFailing: One failed check is not enough, and a complete one ends the alert."
    interval: 1m
    input_series:
      - series: 'payonce_dispute_check_age_seconds{job="payonce",instance="a"}'
        values: '0+60x240 0+60x30'
    alert_rule_test:
      - eval_time: 150m
        alertname: PayonceDisputeCheckFailing
        exp_alerts: []
      - eval_time: 200m
        alertname: PayonceDisputeCheckFailing
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce}
            exp_annotations:
              summary: "The hourly check for disputes keeps failing: `payonce reconcile`."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncedisputecheckfailing
      - eval_time: 250m
        alertname: PayonceDisputeCheckFailing
        exp_alerts: []

  - name: "PayonceAccountRefused: One refusal is enough, because a small shop has few sales."
    interval: 1m
    input_series:
      - series: 'payonce_account_refusals_total{job="payonce",instance="a",provider="alipay"}'
        values: '0x5 1x60'
      - series: 'payonce_account_refusals_total{job="payonce",instance="a",provider="stripe"}'
        values: '0x65'
    alert_rule_test:
      - eval_time: 10m
        alertname: PayonceAccountRefused
        exp_alerts:
          - exp_labels: {severity: page, job: payonce, provider: alipay}
            exp_annotations:
              summary: "alipay refuses charges because of your account or its settings."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceaccountrefused
      - eval_time: 50m
        alertname: PayonceAccountRefused
        exp_alerts: []

  - name: "PayonceNotificationsFailing"
    interval: 1m
    input_series:
      - series: 'payonce_webhooks_total{job="payonce",instance="a",provider="wechat",result="notification_failed"}'
        values: '0+1x40'
      - series: 'payonce_webhooks_total{job="payonce",instance="a",provider="alipay",result="applied"}'
        values: '0+10x40'
    alert_rule_test:
      - eval_time: 20m
        alertname: PayonceNotificationsFailing
        exp_alerts:
          - exp_labels: {severity: page, job: payonce, provider: wechat}
            exp_annotations:
              summary: "Webhooks of wechat cannot be applied: paid orders look unpaid."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncenotificationsfailing

  - name: "PayonceNotificationsFailing: One failure that the provider mends by sending it again."
    interval: 1m
    input_series:
      - series: 'payonce_webhooks_total{job="payonce",instance="a",provider="wechat",result="notification_failed"}'
        values: '0x5 1x40'
      - series: 'payonce_webhooks_total{job="payonce",instance="a",provider="wechat",result="applied"}'
        values: '0+10x40'
    alert_rule_test:
      - eval_time: 16m
        alertname: PayonceNotificationsFailing
        exp_alerts: []

  - name: "PayonceNotificationsRefused"
    interval: 1m
    input_series:
      - series: 'payonce_webhooks_total{job="payonce",instance="a",provider="alipay",result="notification_invalid"}'
        values: '0+10x40'
      - series: 'payonce_webhooks_total{job="payonce",instance="a",provider="alipay",result="applied"}'
        values: '0+10x40'
    alert_rule_test:
      - eval_time: 25m
        alertname: PayonceNotificationsRefused
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce, provider: alipay}
            exp_annotations:
              summary: "50% of the webhooks that claim to be from alipay are refused."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncenotificationsrefused

  - name: "PayonceKeysReused"
    interval: 1m
    input_series:
      - series: 'payonce_claims_total{job="payonce",instance="a",work="charge",outcome="mismatch"}'
        values: '0+5x60'
      - series: 'payonce_claims_total{job="payonce",instance="a",work="charge",outcome="claimed"}'
        values: '0+95x60'
      - series: 'payonce_claims_total{job="payonce",instance="a",work="order",outcome="claimed"}'
        values: '0+95x60'
    alert_rule_test:
      - eval_time: 40m
        alertname: PayonceKeysReused
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce, work: charge}
            exp_annotations:
              summary: "5% of the charge requests reuse a key for another request."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncekeysreused

  - name: "PayonceExtraPaymentUnrefunded"
    interval: 1m
    input_series:
      - series: 'payonce_extra_payments_unrefunded{job="payonce",instance="a"}'
        values: '0x5 2x10'
    alert_rule_test:
      - eval_time: 5m
        alertname: PayonceExtraPaymentUnrefunded
        exp_alerts: []
      - eval_time: 10m
        alertname: PayonceExtraPaymentUnrefunded
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce}
            exp_annotations:
              summary: "2 extra payments await their refund. Do not repay the buyers: payonce keeps sending it."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceextrapaymentunrefunded

  - name: "PayonceOutboxBehind"
    interval: 1m
    input_series:
      - series: 'payonce_outbox_oldest_age_seconds{job="payonce",instance="a"}'
        values: '0+60x40'
    alert_rule_test:
      - eval_time: 25m
        alertname: PayonceOutboxBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce}
            exp_annotations:
              summary: "A message to your shop has not been delivered for 25m 0s."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payonceoutboxbehind

  - name: "PayoncePurgeBehind"
    interval: 1m
    input_series:
      - series: 'payonce_purge_lag_seconds{job="payonce",instance="a"}'
        values: '0+3600x90'
    alert_rule_test:
      - eval_time: 80m
        alertname: PayoncePurgeBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: payonce}
            exp_annotations:
              summary: "Keys that expired 3d 8h 0m 0s ago are not deleted."
              runbook_url: https://github.com/payonce/payonce/blob/main/docs/observability.md#payoncepurgebehind

  - name: "PayoncePurgeBehind: The hourly purge removes them in time."
    interval: 1m
    input_series:
      - series: 'payonce_purge_lag_seconds{job="payonce",instance="a"}'
        values: '0+60x59 0+60x59'
    alert_rule_test:
      - eval_time: 110m
        alertname: PayoncePurgeBehind
        exp_alerts: []
