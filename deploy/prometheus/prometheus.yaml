# The alerts and the dashboard need these job names.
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
  # Remove this job if you run no portal.
  - job_name: e2l-portal
    static_configs:
      - targets: ["127.0.0.1:9466"]
