# What Prometheus scrapes, and how often.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  # Alerts and dashboards look for this name. Name every member: how many may be lost is reckoned from them.
  - job_name: muster
    static_configs:
      - targets: ["m1:2379", "m2:2379", "m3:2379"]

  # Where cadvisor.yaml was started, too.
  - job_name: containers
    dns_sd_configs:
      - names: [cadvisor]
        type: A
        port: 8080
