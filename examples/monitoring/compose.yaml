# Three members, a service, daily backups, and Prometheus with Grafana to watch them: docker compose up --build --detach

# Hardening of every container, after Docker's CIS benchmark: docs/containers.md.
x-bounds: &bounds
  restart: on-failure:5
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 1g
  cpus: 1.0
  cpu_shares: 1024
  pids_limit: 200

x-member: &member
  <<: *bounds
  image: muster
  build: ../..
  healthcheck:
    test: [CMD, muster, healthcheck]
    interval: 2s
    timeout: 5s
    retries: 15

x-cluster: &cluster
  MUSTER_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380
  MUSTER_INITIAL_CLUSTER_TOKEN: muster-monitoring

x-client: &client
  <<: *bounds
  image: muster
  environment:
    MUSTER_ENDPOINTS: http://m1:2379,http://m2:2379,http://m3:2379
  # Where `muster agent drain` reaches what registers a service.
  tmpfs: [/tmp]
  depends_on: { m1: { condition: service_healthy } }

services:
  m1:
    <<: *member
    environment:
      <<: *cluster
      MUSTER_NAME: m1
      MUSTER_ADVERTISE_CLIENT_URLS: http://m1:2379
      MUSTER_INITIAL_ADVERTISE_PEER_URLS: http://m1:2380
    ports: ["127.0.0.1:${MUSTER_PORT:-2379}:2379"]
    volumes: ["m1:/data"]
  m2:
    <<: *member
    environment:
      <<: *cluster
      MUSTER_NAME: m2
      MUSTER_ADVERTISE_CLIENT_URLS: http://m2:2379
      MUSTER_INITIAL_ADVERTISE_PEER_URLS: http://m2:2380
    volumes: ["m2:/data"]
  m3:
    <<: *member
    environment:
      <<: *cluster
      MUSTER_NAME: m3
      MUSTER_ADVERTISE_CLIENT_URLS: http://m3:2379
      MUSTER_INITIAL_ADVERTISE_PEER_URLS: http://m3:2380
    volumes: ["m3:/data"]

  # Something to look at. Stop it, and the alert MusterServiceDown follows.
  web:
    <<: *client
    entrypoint: [muster, register, web, --port, "8080", --check, /, --, node, /web.mjs, "8080"]
    healthcheck:
      test: [CMD, node, -e, "fetch('http://127.0.0.1:8080/').then(({ ok }) => process.exit(ok ? 0 : 1))"]
      interval: 10s
      timeout: 5s
    volumes: ["../web.mjs:/web.mjs:ro"]

  # Everything, once a day. In production, keep it on another machine.
  backup:
    <<: *client
    entrypoint: [muster, snapshot, save, /data, --every, 24h, --keep, "30"]
    # Healthy once there is a snapshot. The alert MusterNoBackup tells when it is too old.
    healthcheck:
      test: [CMD-SHELL, "ls /data/*.snap"]
      interval: 60s
      timeout: 5s
      start_period: 30s
    volumes: ["backups:/data"]

  prometheus:
    <<: *bounds
    image: prom/prometheus:v3.5.0
    user: "65534:65534"
    command: [--config.file=/etc/prometheus/prometheus.yaml, --storage.tsdb.retention.time=30d]
    healthcheck:
      test: [CMD, wget, -q, --spider, "http://127.0.0.1:9090/-/healthy"]
      interval: 10s
      timeout: 5s
    ports: ["127.0.0.1:${PROMETHEUS_PORT:-9090}:9090"]
    volumes:
      - ./prometheus.yaml:/etc/prometheus/prometheus.yaml:ro
      - ./alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - prometheus:/prometheus

  # Whoever reaches its port may look, without a login, and change nothing.
  grafana:
    <<: *bounds
    image: grafana/grafana:12.3.1
    user: "472:0"
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/muster/dashboards/muster.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
    healthcheck:
      test: [CMD, wget, -q, --spider, "http://127.0.0.1:3000/api/health"]
      interval: 10s
      timeout: 5s
      start_period: 30s
    ports: ["127.0.0.1:${GRAFANA_PORT:-3000}:3000"]
    tmpfs: [/tmp]
    volumes:
      - ./grafana/datasource.yaml:/etc/grafana/provisioning/datasources/muster.yaml:ro
      - ./grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/muster.yaml:ro
      - ./grafana/dashboards:/etc/muster/dashboards:ro
      - grafana:/var/lib/grafana

volumes:
  m1:
  m2:
  m3:
  backups:
  prometheus:
  grafana:
