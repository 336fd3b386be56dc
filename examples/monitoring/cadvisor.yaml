# Container metrics, for the dashboard "Containers": docker compose --file compose.yaml --file cadvisor.yaml up --detach
#
# cAdvisor reads what all containers of this machine use, and has to be root there for that. So it breaks most points of Docker's CIS
# benchmark, which everything in compose.yaml keeps. Leave it out if you may not run it.

services:
  cadvisor:
    image: gcr.io/cadvisor/cadvisor:v0.55.1
    restart: on-failure:5
    command: [--docker_only=true, --housekeeping_interval=15s]
    privileged: true
    volumes:
      - /:/rootfs:ro
      - /var/run:/var/run:ro
      - /sys:/sys:ro
      - /var/lib/docker:/var/lib/docker:ro
