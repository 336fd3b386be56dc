# Three members with TLS and logins, two services that call each other, Traefik and backups. README.md says how to run it.
# Every secret is made at the first start, and lies in a volume that only its owner and the administrator mount.

# Hardening of every container, after Docker's CIS benchmark.
x-bounds: &bounds
  restart: on-failure:5
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 512m
  cpus: 1.0
  cpu_shares: 1024
  pids_limit: 200

x-member: &member
  <<: *bounds
  image: muster
  mem_limit: 1g
  environment:
    MUSTER_CONFIG_FILE: /etc/musterd
    # A member that has lost its data copies them from the others.
    MUSTER_DAMAGED_DATA: rejoin
  depends_on: { folders: { condition: service_completed_successfully } }

x-admin: &admin
  <<: *bounds
  environment: { MUSTER_CONNECTION: /secrets/muster-cluster/admin/connection.json }
  working_dir: /secrets
  tmpfs: [/tmp, /data]
  volumes:
    - admin:/secrets/muster-cluster/admin
    - m1-folder:/secrets/muster-cluster/m1
    - m2-folder:/secrets/muster-cluster/m2
    - m3-folder:/secrets/muster-cluster/m3
    - shop-token:/secrets/shop
    - billing-token:/secrets/billing
    - ambassador-token:/secrets/ambassador
    - traefik-token:/secrets/traefik
    - backup-token:/secrets/backup
    - traefik-certificate:/secrets/certificate

x-client: &client
  <<: *bounds
  environment: &connection { MUSTER_CONNECTION: /run/token/connection.json }
  # The image of muster would otherwise get a nameless volume at /data.
  tmpfs: [/tmp, "/data:uid=1000"]
  depends_on: { tokens: { condition: service_completed_successfully } }

x-service: &service
  <<: *client
  deploy: { replicas: 2 }
  # Time to deregister, to linger and to finish the last requests.
  stop_grace_period: 45s

services:
  # These two run at each `up`, add what is missing, and exit.
  folders:
    <<: *admin
    build: setup
    command: [/setup/folders.sh]
  tokens:
    <<: *admin
    build: setup
    command: [/setup/tokens.sh]
    # Each attempt waits a minute for the cluster, and `up` waits for all attempts.
    restart: on-failure:1
    depends_on: [m1, m2, m3]

  # The tool, logged in as root: docker compose run --rm admin status
  admin:
    <<: *admin
    image: muster
    entrypoint: [muster]
    profiles: [admin]

  m1:
    <<: *member
    volumes: ["m1-folder:/etc/musterd:ro", "m1-data:/data"]
  m2:
    <<: *member
    volumes: ["m2-folder:/etc/musterd:ro", "m2-data:/data"]
  m3:
    <<: *member
    volumes: ["m3-folder:/etc/musterd:ro", "m3-data:/data"]

  shop:
    <<: *service
    build: shop
    environment: { <<: *connection, BILLING_URL: "http://ambassador:9002" }
    volumes: ["shop-token:/run/token:ro"]
  billing:
    <<: *service
    build: billing
    environment: { <<: *connection, SHOP_URL: "http://ambassador:9001" }
    volumes: ["billing-token:/run/token:ro"]

  # A fixed address for each service. It sends each call to a healthy copy.
  ambassador:
    <<: *client
    image: muster
    entrypoint: [muster, ambassador, --http, "shop=0.0.0.0:9001", "billing=0.0.0.0:9002", --status-addr, ":9130"]
    healthcheck:
      test: [CMD, node, -e, "fetch('http://127.0.0.1:9130/health').then(({ ok }) => process.exit(ok ? 0 : 1))"]
      interval: 10s
    volumes: ["ambassador-token:/run/token:ro"]

  traefik:
    <<: *client
    build: traefik
    ports: ["${WEB_ADDRESS:-127.0.0.1}:${WEB_PORT:-8000}:8000"]
    volumes: ["traefik-token:/run/token:ro", "traefik-certificate:/run/certificate:ro"]

  backup:
    <<: *client
    image: muster
    # A snapshot needs as much memory as a member.
    mem_limit: 1g
    entrypoint: [muster, snapshot, save, /backups, --keep, "48"]
    command: [--every, 1h]
    healthcheck:
      test: [CMD-SHELL, "ls /backups/*.snap"]
      interval: 10s
    volumes: ["backup-token:/run/token:ro", "backups:/backups"]

volumes:
  admin:
  m1-folder:
  m2-folder:
  m3-folder:
  m1-data:
  m2-data:
  m3-data:
  shop-token:
  billing-token:
  ambassador-token:
  traefik-token:
  backup-token:
  traefik-certificate:
  backups:
