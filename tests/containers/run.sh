#!/usr/bin/env bash
# The image and a network of three, for real: builds the image with a Docker daemon of its own, runs it as compose.yaml says, and
# pulls plugs. Needs root, dockerd, docker-compose, debootstrap, musl-gcc, Chromium and curl; leaves nothing behind.
#
# Ends with the line `N passed, N failed`, and status 1 when something failed.
set -uo pipefail
cd "$(dirname "$0")/../.."

# shellcheck source=tests/containers/docker.sh
. tests/containers/docker.sh

image_is_lean() {
  $docker run --rm --entrypoint sh muster -c '
    test "$(id -u)" = 1000 && test -e node_modules/level && test ! -e node_modules/fastify && test ! -e /root && test -s /usr/share/doc/musterd/sbom.cdx.json &&
    test -x /usr/local/bin/musterd && musterd --version' &&
    [ "$($docker image inspect --format '{{.Size}}' muster)" -lt 135000000 ]
}

# Sections 4 and 5 of Docker's CIS benchmark. $1: how many containers there are to look at.
benchmark_holds() {
  local containers
  containers=$($docker ps --all --quiet)
  [ "$(wc -w <<<"$containers")" = "$1" ] || { $docker ps --all; return 1; }
  # shellcheck disable=SC2086
  node_modules/.bin/node tests/containers/benchmark.ts $containers
}

# What a careless line starts is seen, point by point.
benchmark_sees() {
  local id seen
  id=$($docker create --privileged --user 0 --publish 2380 --volume /etc:/host --env DB_PASSWORD=x --pid host --ipc host \
    --uts host --userns host --security-opt seccomp=unconfined --restart always --no-healthcheck muster) || return 1
  seen=$(node_modules/.bin/node tests/containers/benchmark.ts "$id" | grep -o '^[45]\.[0-9]*' | paste -sd' ')
  $docker rm --force --volumes "$id"
  echo "$seen"
  [ "$seen" = '4.1 4.10 5.3 5.4 5.5 5.6 5.9 5.11 5.12 5.13 5.14 5.15 5.16 5.17 5.21 5.22 5.26 5.27 5.29 5.30 5.31' ]
}

# Manifests and exec lines that were written for etcd's images name its programs, at the places where they were.
answers_to_names_of_etcd() {
  local program id result=1
  for program in etcd /usr/local/bin/etcd /etcd; do $docker run --rm --entrypoint $program muster --version || return 1; done
  $docker run --rm muster /usr/local/bin/etcd --version || return 1
  id=$($docker run --detach muster etcd --name e1) || return 1
  if until_true $docker exec "$id" etcdctl endpoint health && $docker exec "$id" /etcdctl cluster-health; then result=0; fi
  $docker rm --force --volumes "$id"
  return $result
}

address_of() { $docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}' "$1" | awk '{print $1}'; }
id_of() { compose ps --quiet "$1" 2>/dev/null; }
url_of() { echo "http://$(address_of "$(id_of "$1")"):2379"; }
is_healthy() { [ "$($docker inspect --format '{{.State.Health.Status}}' "$1")" = healthy ]; }
put() { curl -sS --fail --max-time 5 -X PUT "$1/v2/keys/$2" -d "value=$3"; }
holds() { curl -sS --max-time 5 "$1/v2/keys/$2?quorum=true" | grep --fixed-strings "\"value\":\"$3\""; }

single_serves() {
  local id url
  id=$($docker run --detach --read-only --cap-drop ALL --publish 127.0.0.1::2379 muster) || return 1
  url=http://$($docker port "$id" 2379/tcp | head -1)
  if until_true is_healthy "$id" && put "$url" single yes && holds "$url" single yes; then
    stops_in_order "$id" && $docker rm --volumes "$id"
  else
    $docker logs "$id"
    return 1
  fi
}

# The test and all its containers share the network of one that does nothing.
image_is_accepted() {
  local idle status folder=$work/acceptance
  mkdir "$folder" && idle=$($docker run --detach --network none --no-healthcheck --entrypoint sleep muster 900) || return 1
  INDIRECT=yes nsenter --net --target "$($docker inspect --format '{{.State.Pid}}' "$idle")" tests/containers/acceptance.sh "$folder" \
    $docker run --rm --network "container:$idle" --read-only --cap-drop ALL --no-healthcheck --volume "$folder:$folder" \
    --env MUSTER_ENDPOINTS --env MUSTER_RUNTIME_DIR muster
  status=$?
  $docker rm --force --volumes "$idle"
  return $status
}

# SIGTERM ends it with status 0, before Docker kills it: after the container's own grace period, or 10 s.
stops_in_order() {
  $docker stop "$1" && [ "$($docker inspect --format '{{.State.ExitCode}}' "$1")" = 0 ]
}

# As the first process, sleep ignores SIGTERM. So it is still running when its address has to be gone.
pauses_and_stops() {
  local key=services/slow/here:slow:80 address
  $docker run --detach --name slow --no-healthcheck --publish 127.0.0.1::80 --env SERVICE_80_NAME=slow --entrypoint sleep muster 600 || return 1
  address=$($docker port slow 80/tcp | head -1)
  until_true holds "$1" $key "$address" && $docker pause slow && until_true lacks "$1" $key &&
    $docker unpause slow && until_true holds "$1" $key "$address" || return 1
  $docker stop --time 600 slow &
  until_true lacks "$1" $key && $docker kill slow && wait $! && $docker rm --volumes slow
}

# A registrator outside of the containers, one member as its store, another as the service that comes and goes.
registrator_follows() {
  local store url web port agent result=1
  store=$($docker run --detach --publish 127.0.0.1::2379 --env SERVICE_IGNORE=yes muster) || return 1
  url=$($docker port "$store" 2379/tcp | head -1)
  until_true is_healthy "$store" || return 1
  # Not through beside_docker, whose subshell would get the signals.
  MUSTER_RUNTIME_DIR=$work/run nsenter --net --target "$dockerd_pid" node_modules/.bin/node dist/bin/muster.js registrator \
    -hostname here -ip 127.0.0.1 -ttl 3600 -ttl-refresh 1200 "etcd://$url/services" >"$work/registrator.log" 2>&1 &
  agent=$!
  web=$($docker run --detach --name web --publish 127.0.0.1::2379 --env SERVICE_NAME=web muster)
  port=$($docker port "$web" 2379/tcp | head -1 | sed 's/.*://')
  # Its HEALTHCHECK decides when it has an address.
  if until_true holds "http://$url" services/web/here:web:2379 "127.0.0.1:$port" && is_healthy "$web" && $docker kill "$web" &&
    until_true lacks "http://$url" services/web/here:web:2379 && pauses_and_stops "http://$url"; then result=0; fi
  kill "$agent" && wait "$agent" && until_true lacks "http://$url" services/_agents/here || result=1
  [ $result = 0 ] || cat "$work/registrator.log"
  $docker rm --force --volumes "$store" "$web"
  return $result
}

lacks() { curl -sS --max-time 5 "$1/v2/keys/$2?quorum=true" | grep --fixed-strings '"errorCode":100'; }

all_healthy() {
  local member
  for member in m1 m2 m3; do is_healthy "$(id_of $member)" || return 1; done
}

write_here_read_there() { put "$(url_of m1)" here one && holds "$(url_of m3)" here one && holds "$(url_of m2)" here one; }

published_ports_serve() {
  local port
  for port in 2379 22379 32379; do holds "http://127.0.0.1:$port" here one || return 1; done
}

console_opens() { beside_docker node_modules/.bin/node tests/containers/open-console.ts http://127.0.0.1:22379; }

plug_is_pulled() {
  $docker kill --signal KILL "$(id_of m1)" || return 1
  until_true put "$(url_of m2)" without-m1 two && holds "$(url_of m3)" without-m1 two
}

killed_comes_back() {
  $docker start "$(id_of m1)" && until_true is_healthy "$(id_of m1)" && until_true holds "$(url_of m1)" without-m1 two
}

cut_off_and_back() {
  local network=${COMPOSE_PROJECT_NAME}_default cut
  cut=$(id_of m3)
  $docker network disconnect "$network" "$cut" || return 1
  until_true put "$(url_of m1)" without-m3 three || return 1
  $docker network connect --alias m3 "$network" "$cut" && until_true holds "$(url_of m3)" without-m3 three
}

data_outlives_containers() {
  compose stop --timeout 10 && compose rm --force && compose up --detach --no-build && until_true all_healthy &&
    holds "$(url_of m1)" here one && holds "$(url_of m2)" without-m1 two && holds "$(url_of m3)" without-m3 three
}

backup_is_saved() {
  put "$(url_of m1)" saved yes && follow_page containers.md 'docker compose run --rm backup' && until_true all_healthy &&
    until_true is_healthy "$(compose --profile backup ps --quiet backup)"
}

# Into new volumes: what came after the snapshot is gone, and the users of the page's commands have a cluster that serves.
backup_is_restored() {
  put "$(url_of m1)" late yes && follow_page backup.md with_newest && until_true all_healthy &&
    holds "$(url_of m2)" saved yes && holds "$(url_of m3)" without-m1 two && lacks "$(url_of m3)" late && put "$(url_of m1)" after yes
}

# At every member, by the names that programs and resolvers use.
services_have_names() {
  local member
  put "$(url_of m1)" services/web/host1:web:80 10.0.0.5:8080 || return 1
  for member in m1 m2 m3; do
    until_true named "$(address_of "$(id_of $member)")" web.service.muster A 10.0.0.5 &&
      named "$(address_of "$(id_of $member)")" web.service.muster SRV '10 100 8080 0a000005.addr.muster.' || return 1
  done
}
named() { [ "$(beside_docker dig +short +time=2 +tries=1 -p 5353 "@$1" "$2" "$3")" = "$4" ]; }

example() { docker-compose --project-name musterexample --file examples/compose/compose.yaml "$@"; }

# Who answers through the ambassador: so many different containers in a row of requests.
answered_by() {
  local names
  names=$(for _ in $(seq 12); do curl -sS --fail --max-time 5 "http://127.0.0.1:8080/" || return 1; done | cut -d' ' -f1 | sort -u | wc -l)
  [ "$names" = "$1" ]
}

example_logs() { example logs web | grep "$1"; }

example_serves() {
  if example up --detach --no-build && until_true answered_by 2 && benchmark_holds 6 &&
    example up --detach --no-build --scale web=3 && until_true answered_by 3 &&
    example stop m2 && until_true answered_by 3 &&
    example exec -T m1 muster set /config/web/colour blue && until_true example_logs 'the new version works' &&
    example up --detach --no-build --no-deps --scale web=1 web && until_true answered_by 1 &&
    stops_in_order "$(example ps --quiet web)" && example_logs deregistered; then
    example down --volumes --timeout 5
  else
    example logs --tail 30
    example down --volumes --timeout 5
    return 1
  fi
}

# Its images of others cannot be had here, and are not started: what Compose makes of the file is there all the same.
monitoring_is_in_bounds() {
  local name file=examples/monitoring/compose.yaml
  for name in $(docker-compose --file $file config | sed -n 's/^ *image: \(.*:.*\)/\1/p'); do $docker tag muster "$name" || return 1; done
  docker-compose --project-name mustermonitoring --file $file up --no-start --no-build && benchmark_holds 7 &&
    docker-compose --project-name mustermonitoring --file $file down --volumes
}

third_stops_in_order() { stops_in_order "$(id_of m3)"; }

# shellcheck source=tests/containers/archives.sh
. tests/containers/archives.sh
# shellcheck source=tests/containers/pages.sh
. tests/containers/pages.sh
# shellcheck source=tests/containers/own-image.sh
. tests/containers/own-image.sh
# shellcheck source=tests/containers/service-images.sh
. tests/containers/service-images.sh
# shellcheck source=tests/containers/secure-compose.sh
. tests/containers/secure-compose.sh

check 'a Docker daemon of our own starts' start_builder
[ "$failed" = 0 ] || exit 1
check 'a base image is made' make_base
check 'the image builds' build_image
check_in_soak 'stand-ins for the images of Python and Traefik are made' make_service_bases
check 'the daemon moves into a network namespace of its own' isolate_docker
[ "$failed" = 0 ] || exit 1
check 'the image holds what runs and nothing else, and runs as a plain user' image_is_lean
check 'the image is accepted' image_is_accepted
check 'the image answers to the names of etcd and etcdctl' answers_to_names_of_etcd
check_in_soak 'npm run image makes images for both kinds of machine' archives_are_made
check_in_soak 'it makes the same bytes again' archive_is_the_same_again
check_in_soak 'its image is the one that the Dockerfile makes' archive_is_what_the_dockerfile_makes
check_in_soak 'the one for arm64 has every library that its programs ask for' archive_for_arm_is_whole
check_in_soak 'its /opt/muster runs by itself' folder_for_arm_runs
check 'one member with defaults becomes healthy on a read-only root, serves, and stops in order' single_serves
own_image_checks
check 'a registrator announces containers that come, by their health, and removes those that go' registrator_follows
check 'the benchmark sees a container that keeps none of its points' benchmark_sees
check "the README's docker compose line gives three healthy members" three_start
check "the README's curl lines work on them" walkthrough_runs
check 'their console opens in Chromium' console_opens
check "the README's commands for three members work on them" three_member_section_runs
check 'they keep every point of the benchmark' benchmark_holds 3
check 'what is written through one member is read through the others' write_here_read_there
check 'the published ports serve' published_ports_serve
check 'the two others go on when one is killed' plug_is_pulled
check "the README's status line reports it as down" status_reports_m1_down
check 'the killed one comes back with what it missed' killed_comes_back
check 'a member that was cut off the network catches up' cut_off_and_back
check 'data outlives the containers' data_outlives_containers
check 'a member of three stops in order' third_stops_in_order
check 'a backup is saved as docs/containers.md says' backup_is_saved
check 'it comes back into new volumes as docs/backup.md says' backup_is_restored
check 'dig finds its services at every member' services_have_names
check 'all of that keeps the benchmark' benchmark_holds 4
compose --profile backup down --volumes --timeout 5 >/dev/null 2>&1
! is_full || secure_compose_checks
check_in_soak 'the example for Compose: an ambassador in front of containers that come and go, with a member less' example_serves
check 'the example for monitoring keeps the benchmark, too' monitoring_is_in_bounds
