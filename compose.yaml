# Three members, each with a volume of its own: docker compose up --build
# Programs on this machine reach them at ports 2379, 22379 and 32379 (or MUSTER_PORT_M1 and so on); containers on the same network at
# http://m1:2379 and so on. MUSTER_ADDRESS=10.0.0.1 in the environment opens the ports to other machines, at that address.
# The containers are hardened after Docker's CIS benchmark: tests/containers/benchmark.ts has the list.

x-bounds: &bounds
  image: muster
  build: .
  # Five times in a row, and then it stays down for somebody to look. Also after a reboot: `docker compose up --detach` starts all.
  restart: on-failure:5
  stop_grace_period: 10s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # 256 MiB, plus three times the size of the store (docs/capacity.md).
  mem_limit: 1g
  cpus: 1.0
  cpu_shares: 1024
  pids_limit: 200

x-member: &member
  <<: *bounds
  healthcheck:
    test: [CMD, muster, healthcheck]
    interval: 10s
    timeout: 5s
    start_period: 15s
    retries: 3

x-cluster: &cluster
  MUSTER_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380
  MUSTER_INITIAL_CLUSTER_TOKEN: muster-compose
  # A member that has lost its volume gets everything from the others. Two such members found no empty cluster.
  MUSTER_DAMAGED_DATA: rejoin
  # Host names for services: every member answers containers on the same network.
  MUSTER_LISTEN_DNS: 0.0.0.0:5353

services:
  m1:
    <<: *member
    environment:
      <<: *cluster
      MUSTER_NAME: m1
      MUSTER_ADVERTISE_CLIENT_URLS: http://m1:2379
      MUSTER_INITIAL_ADVERTISE_PEER_URLS: http://m1:2380
    ports: ["${MUSTER_ADDRESS:-127.0.0.1}:${MUSTER_PORT_M1:-2379}:2379"]
    volumes: ["m1:/data"]
  m2:
    <<: *member
    environment:
      <<: *cluster
      MUSTER_NAME: m2
      MUSTER_ADVERTISE_CLIENT_URLS: http://m2:2379
      MUSTER_INITIAL_ADVERTISE_PEER_URLS: http://m2:2380
    ports: ["${MUSTER_ADDRESS:-127.0.0.1}:${MUSTER_PORT_M2:-22379}:2379"]
    volumes: ["m2:/data"]
  m3:
    <<: *member
    environment:
      <<: *cluster
      MUSTER_NAME: m3
      MUSTER_ADVERTISE_CLIENT_URLS: http://m3:2379
      MUSTER_INITIAL_ADVERTISE_PEER_URLS: http://m3:2380
    ports: ["${MUSTER_ADDRESS:-127.0.0.1}:${MUSTER_PORT_M3:-32379}:2379"]
    volumes: ["m3:/data"]

  # A snapshot of everything each hour, of which two days are kept: docker compose --profile backup up --detach
  backup:
    <<: *bounds
    profiles: [backup]
    entrypoint: [muster, snapshot, save, /backups]
    command: [--every, 1h, --keep, "48"]
    environment:
      MUSTER_ENDPOINTS: http://m1:2379,http://m2:2379,http://m3:2379
    # Healthy once there is a snapshot.
    healthcheck:
      test: [CMD-SHELL, "ls /backups/*.snap"]
      interval: 10s
      timeout: 5s
      start_period: 60s
    volumes: ["backups:/backups"]

volumes:
  m1:
  m2:
  m3:
  backups:
