# The alerts and the dashboard need these two job names.
global:
  scrape_interval: 15s
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: e2l-peer
    static_configs:
      - targets: ["127.0.0.1:9464"]
  - job_name: e2l-collector
    static_configs:
      - targets: ["127.0.0.1:9465"]
