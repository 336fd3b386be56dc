# Three members, two instances of a service that register themselves, and an ambassador in front of them.
# The image is that of this repository: docker build --tag muster ../..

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
  healthcheck:
    test: [CMD, muster, healthcheck]
    interval: 2s
    timeout: 5s
    retries: 15

x-cluster: &cluster
  MUSTER_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380
  MUSTER_INITIAL_CLUSTER_TOKEN: muster-example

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
  m2:
    <<: *member
    environment:
      <<: *cluster
      MUSTER_NAME: m2
      MUSTER_ADVERTISE_CLIENT_URLS: http://m2:2379
      MUSTER_INITIAL_ADVERTISE_PEER_URLS: http://m2:2380
  m3:
    <<: *member
    environment:
      <<: *cluster
      MUSTER_NAME: m3
      MUSTER_ADVERTISE_CLIENT_URLS: http://m3:2379
      MUSTER_INITIAL_ADVERTISE_PEER_URLS: http://m3:2380

  # The program knows nothing of muster: `muster run` starts it, passes it /config/web, and lists it while it answers.
  web:
    <<: *client
    entrypoint: [muster, run, web, --port, "8080", --check, /, --, node, /web.mjs]
    # Time to unlist, to linger and to finish the last requests.
    stop_grace_period: 45s
    healthcheck:
      test: [CMD, node, -e, "fetch('http://127.0.0.1:8080/').then(({ ok }) => process.exit(ok ? 0 : 1))"]
      interval: 10s
      timeout: 5s
    volumes: ["../web.mjs:/web.mjs:ro"]
    deploy: { replicas: 2 }

  ambassador:
    <<: *client
    entrypoint: [muster, ambassador, --http, "web=0.0.0.0:8080", --status-addr, "0.0.0.0:9130"]
    # Healthy while it has an instance to connect to.
    healthcheck:
      test: [CMD, node, -e, "fetch('http://127.0.0.1:9130/health').then(({ ok }) => process.exit(ok ? 0 : 1))"]
      interval: 10s
      timeout: 5s
    ports: ["127.0.0.1:${WEB_PORT:-8080}:8080"]
