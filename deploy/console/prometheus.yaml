# Scrapes `payonce console` and loads the alert rules. Those of the payment API find no metrics, and stay silent.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [../observability/alerts.yaml]

scrape_configs:
  - job_name: payonce-console
    static_configs:
      - targets: ["127.0.0.1:9465"]
  # With the proxy, add its --probe-listen address as the job payonce-proxy.
