# shellcheck shell=bash
# A Docker daemon of our own, and muster's image built with it. Sourced from the repository's root, it makes $work and cleans up at exit.
#
# The base image is made here (debootstrap, the pinned Node.js and the npm of this machine) under the name that the Dockerfile
# asks for, so that no image has to be fetched.

base_name=node:26-bookworm-slim
work=$(mktemp -d /tmp/muster-containers.XXXXXX)
# In memory: on a slow disk it takes minutes to write and delete so many files.
mount -t tmpfs -o mode=700 tmpfs "$work"
unset "${!MUSTER_PORT_@}" MUSTER_ADDRESS WEB_PORT
export DOCKER_HOST=unix://$work/docker.sock DOCKER_BUILDKIT=1 COMPOSE_PROJECT_NAME=muster
# A client newer than the daemon's may lack the builder; Debian's comes with it.
docker=/usr/bin/docker
[ -x $docker ] || docker=$(command -v docker)
compose() { docker-compose --file compose.yaml "$@"; }

npm run -s setup || exit 1

dockerd_pid=

# shellcheck source=tests/containers/checks.sh
. tests/containers/checks.sh

# until_true COMMAND…: again and again until it succeeds or time runs out.
until_true() {
  local deadline=$((SECONDS + 90))
  until "$@" >/dev/null 2>&1; do
    if [ $SECONDS -ge $deadline ]; then "$@"; return 1; fi
    sleep 0.2
  done
}

finish() {
  if [ -n "$dockerd_pid" ]; then
    compose down --volumes --timeout 5 >/dev/null 2>&1
    $docker ps --all --quiet 2>/dev/null | xargs --no-run-if-empty $docker rm --force --volumes >/dev/null 2>&1
    $docker network prune --force >/dev/null 2>&1
    kill "$dockerd_pid" 2>/dev/null
    wait "$dockerd_pid" 2>/dev/null
  fi
  end_checks
}
trap finish EXIT

# start_docker COMMAND…: the words that start the daemon.
start_docker() {
  mkdir -p "$work/data" "$work/exec"
  "$@" --data-root "$work/data" --exec-root "$work/exec" --pidfile "$work/docker.pid" --host "$DOCKER_HOST" \
    >"$work/dockerd.log" 2>&1 &
  dockerd_pid=$!
  until_true $docker version || { tail -20 "$work/dockerd.log"; return 1; }
}

# The build needs this machine's network. Docker would leave its rules in the firewall, so it may not touch that.
start_builder() { start_docker dockerd --bridge=none --iptables=false --ip-forward=false; }

# Compose publishes the README's own ports, which may be taken on this machine. The daemon keeps its images and its build cache,
# so it needs no registry from here on.
isolate_docker() {
  kill "$dockerd_pid" && wait "$dockerd_pid"
  start_docker unshare --net sh -c 'ip link set lo up && exec "$@"' sh dockerd
}

# Runs a program in the daemon's network namespace, which has the published ports and the routes to the containers.
beside_docker() { nsenter --net --target "$dockerd_pid" "$@"; }
curl() { beside_docker curl "$@"; }

make_base() {
  local root=$work/base npm_root
  # MUSTER_BASE_TREE: a tree that debootstrap made before, to try this script again quickly.
  if [ -n "${MUSTER_BASE_TREE:-}" ]; then
    cp -a "$MUSTER_BASE_TREE" "$root"
  else
    debootstrap --variant=minbase --include=libatomic1,ca-certificates bookworm "$root" || return 1
  fi
  # Not `npm root --global`: that depends on which node comes first on the PATH.
  npm_root=$(dirname "$(readlink -f "$(command -v npm)")")/../..
  mkdir -p "$root/usr/local/bin" "$root/usr/local/lib/node_modules"
  cp node_modules/node/bin/node "$root/usr/local/bin/node"
  cp node_modules/node/node_modules/node-linux-*/LICENSE "$root/usr/local/LICENSE"
  cp -r "$npm_root/npm" "$root/usr/local/lib/node_modules/"
  ln -sf ../lib/node_modules/npm/bin/npm-cli.js "$root/usr/local/bin/npm"
  chroot "$root" id node >/dev/null 2>&1 || chroot "$root" useradd --uid 1000 --create-home node || return 1
  tar -C "$root" -c . | $docker import - $base_name || return 1
  rm -rf "$root"
}

# What npm knows of its registry goes in as a secret: into no layer, and into no file of this repository.
build_image() {
  local authorities=${NODE_EXTRA_CA_CERTS:-/etc/ssl/certs/ca-certificates.crt}
  { echo "registry=$(npm config get registry)"; echo 'cafile=/run/secrets/ca'; } >"$work/npmrc"
  $docker build --network host --secret "id=npmrc,src=$work/npmrc" --secret "id=ca,src=$authorities" --tag muster .
}
