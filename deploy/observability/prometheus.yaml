# Scrapes payonce and loads its alert rules. The alerts and the dashboard select jobs whose name begins with "payonce".
# Give such a job name, for example payonce or payonce-proxy, to `payonce serve`, `payonce console` and
# `payonce proxy`, each at its --probe-listen address.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  - job_name: payonce
    static_configs:
      - targets: ["127.0.0.1:9464"]
