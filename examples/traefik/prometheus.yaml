global:
  scrape_interval: 5s
scrape_configs:
  - job_name: services
    consul_sd_configs:
      - server: 127.0.0.1:2379
        # The least time between two queries. By default it is 30 seconds.
        refresh_interval: 500ms
    relabel_configs:
      - { source_labels: [__meta_consul_service], target_label: job }
      - { source_labels: [__meta_consul_service_id], target_label: instance }
      - { source_labels: [__meta_consul_health], regex: maintenance, action: drop }
