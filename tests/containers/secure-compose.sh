# shellcheck shell=bash disable=SC2154
# Follows the README of examples/compose-secure. For run.sh, after pages.sh and service-images.sh. The checks build on each other.

secure_folder=$work/clone/$secure_example

# as_operator COMMANDS: in the example's folder.
as_operator() { (cd "$secure_folder" && COMPOSE_PROJECT_NAME=secure as_reader "$1"); }
# secure_recipe START: the README's block that begins so.
secure_recipe() { blocks text "$1" <$secure_example/README.md; }
follow_secure() { as_operator "$(secure_recipe "$1")"; }
secure() { (cd "$secure_folder" && docker-compose --project-name secure "$@"); }
secure_ids() { $docker ps --all --quiet --filter label=com.docker.compose.project=secure ${1:+--filter "label=com.docker.compose.service=$1"}; }
as_root() { secure run --rm -T admin "$@"; }
# as_service NAME WORDS…: muster in a copy of that service.
as_service() { $docker exec "$(secure_ids "$1" | head -1)" /opt/muster/bin/muster "${@:2}"; }

# shown COMMAND…: adds the containers' logs if the command fails.
shown() { "$@" || { secure logs --no-color --tail 3 | cut -c -250; return 1; }; }

# fails_with PATTERN COMMAND…
fails_with() { ! "${@:2}" >"$work/refusal" 2>&1 && grep -E "$1" "$work/refusal" || { cat "$work/refusal"; return 1; }; }

# both_sell PRODUCT PRICE: two copies of each service answer, and all say so. Each has one of the two values from the other service.
both_sell() {
  curl -sS --fail --fail-early --max-time 5 'http://{shop,billing}.localhost:8000/#[1-8]' >"$work/answers" && sort -u "$work/answers" &&
    [ "$(sort -u "$work/answers" | cut -d' ' -f1,3- | paste -sd,)" = \
      "billing charges $2 for $1,billing charges $2 for $1,shop sells $1 for $2,shop sells $1 for $2" ]
}

# A clone that was made with umask 077 has files that the containers' user could not read as they are.
secure_starts() {
  # shellcheck disable=SC2046
  mkdir "$work/clone" && cp -a --parents Dockerfile .dockerignore $(sed -n 's/^!//p' .dockerignore) $secure_example "$work/clone" &&
    chmod -R go= "$secure_folder" && follow_secure 'docker build' && shown until_true both_sell tea 10 && follow_secure curl &&
    follow_secure 'docker compose run --rm admin status'
}

secure_is_healthy() {
  local id
  for id in $($docker ps --quiet); do is_healthy "$id" || { $docker ps; return 1; }; done
  [ "$($docker ps --quiet | wc -l)" = 10 ]
}

secure_keeps_benchmark() {
  secure --profile admin up --no-start --no-deps admin && until_true secure_is_healthy && benchmark_holds 13 && $docker rm "$(secure_ids admin)"
}

secrets_are_apart() {
  local format='{{index .Config.Labels "com.docker.compose.service"}}{{range .Mounts}} {{.Name}}{{if .RW}}+w{{end}}{{end}}' service mounts
  # shellcheck disable=SC2046
  $docker inspect --format "$format" $($docker ps --quiet) | while read -r service mounts; do
    echo "$service" $(xargs -n1 <<<"${mounts//secure_/}" | sort)
  done | sort -u | diff - <(sort <<'MOUNTS'
ambassador ambassador-token
backup backup-token backups+w
billing billing-token
m1 m1-data+w m1-folder
m2 m2-data+w m2-folder
m3 m3-data+w m3-folder
shop shop-token
traefik traefik-certificate traefik-token
MOUNTS
  )
}

answer_count() { grep -c "^$1 " "$work/requests"; }
has_answered() { [ "$(answer_count "$1")" -ge "$2" ]; }

# under_requests COMMAND…: no request fails while it runs, nor among the next fifty to each service.
under_requests() {
  local status=0 name clients=()
  : >"$work/requests"
  for name in shop billing shop billing; do
    # Each curl keeps its connection. Not through beside_docker, whose subshell would get the signal.
    nsenter --net --target "$dockerd_pid" timeout 600 curl -sS --fail --no-buffer --max-time 10 --rate 10/s \
      "http://$name.localhost:8000/#[1-6000]" >>"$work/requests" 2>&1 &
    clients+=($!)
  done
  until_true has_answered shop 10 && until_true has_answered billing 10 && "$@" || status=1
  for name in shop billing; do until_true has_answered $name $(($(answer_count $name) + 50)) || status=1; done
  kill "${clients[@]}" || status=1
  wait "${clients[@]}"
  echo "$(wc -l <"$work/requests") requests"
  ! grep -m 10 -vE '^(shop \w+ sells \w+ for [0-9]+|billing \w+ charges [0-9]+ for \w+)$' "$work/requests" && [ $status = 0 ]
}

# It stays down. So the changes that follow show that Traefik and the ambassador still learn which copies are listed.
leader_is_killed() {
  local leader
  leader=$(as_root status | awk '/^m[123] .* leader / { print $1 }') && [ -n "$leader" ] &&
    as_operator "$(secure_recipe 'docker compose kill' | sed "s/m1/$leader/")" &&
    until_true as_root set /after-the-kill yes && fails_with "^$leader .* down " as_root status
}

good_change_arrives() {
  follow_secure 'docker compose run --rm admin set' && follow_secure "echo 'price: 12'" && until_true both_sell coffee 12
}

bad_change_is_refused() {
  follow_secure "echo 'price: free'"
  [ $? = 5 ] && [ "$(as_root get /config/billing/price)" = 12 ] && until_true both_sell coffee 12 &&
    [ "$(secure logs --no-color billing | grep 'not "free"' | cut -d'|' -f1 | sort -u | wc -l)" = 1 ]
}

logins_are_enforced() {
  local member
  member=$(address_of "$($docker ps --quiet --filter 'name=secure.m[123]' | head -1)")
  as_service shop get /config/shop/product && fails_with 'needs read permission' as_service shop get /config/billing/price &&
    as_service billing get /config/billing/price && fails_with 'needs read permission' as_service billing get /config/shop/product &&
    fails_with 'error: 401' curl -sS --fail --insecure "https://$member:2379/v2/keys/config/shop/product" &&
    fails_with '^curl: \((22|52|56)\)' curl -sS --fail "http://$member:2379/version" &&
    fails_with '^curl: \(7\)' curl -sS "http://$(address_of "$(secure_ids traefik)"):8500/v1/catalog/services"
}

# The ids of the members and of the tokens.
secure_identity() { as_root member list | cut -d: -f1 && as_root token list; }

# keeps_identity COMMAND…
keeps_identity() {
  local before
  before=$(secure_identity) && [ "$(wc -l <<<"$before")" -ge 10 ] && "$@" && shown until_true as_root status &&
    shown until_true both_sell coffee 12 && diff <(echo "$before") <(secure_identity)
}

up_again() { secure up --detach; }
down_and_up() { secure down && secure up --detach; }

restarts_of() { $docker inspect --format '{{.RestartCount}}' "$(secure_ids "$1")"; }
has_restarted() { [ "$(restarts_of "$1")" -gt "$2" ]; }

# Without its proxy, Traefik would go on with the routes that it last had.
traefik_restarts_with_proxy() {
  local before
  before=$(restarts_of traefik) && kill -KILL "$($docker top "$(secure_ids traefik)" -o pid,args | awk '/musterd/ { print $1 }')" &&
    until_true has_restarted traefik "$before" && until_true both_sell coffee 12 && stops_in_order "$(secure_ids traefik)" &&
    secure start traefik && until_true both_sell coffee 12
}

snapshot_is_restored() {
  follow_secure 'docker compose run --rm --no-deps backup' && test -s "$secure_folder/admin/ca-key.pem" && as_root set /late yes &&
    shown follow_secure 'snapshot=' && until_true as_root status && fails_with 'Key not found' as_root get /late &&
    [ "$(as_root get /config/billing/price)" = 12 ] && shown until_true both_sell coffee 12
}

# The new cluster has other CAs and tokens than the snapshot.
snapshot_is_restored_elsewhere() {
  secure down --volumes && secure up --detach && shown until_true both_sell tea 10 && shown follow_secure 'snapshot=' &&
    shown until_true both_sell coffee 12 && as_root set /config/shop/product juice && shown until_true both_sell juice 12
}

serial_of() {
  beside_docker openssl s_client -connect "$(address_of "$(secure_ids "$1")"):2379" </dev/null 2>/dev/null | openssl x509 -noout -serial
}
has_other_serial() { local now; now=$(serial_of "$1") && [ "$now" != "$2" ]; }

certificates_are_renewed() {
  local before
  before=$(serial_of m2) && follow_secure 'docker compose run --rm admin init --renew' && until_true has_other_serial m2 "$before" &&
    as_root status
}

# lose_data MEMBER…
lose_data() {
  local member
  for member; do $docker rm --force "$(secure_ids "$member")" && $docker volume rm "secure_$member-data" || return 1; done
}

emptied_member_rejoins() {
  lose_data m1 && secure up --detach && shown until_true as_root status &&
    [ "$(as_root --endpoints https://m1:2379 --no-sync get /config/billing/price)" = 12 ]
}

# It starts afresh, so that only the set-up itself can have marked the folders as founded.
emptied_members_found_nothing() {
  secure down --volumes && secure up --detach && lose_data m1 m2 m3 && ! secure up --detach &&
    secure logs tokens | grep 'The cluster does not serve' && secure logs m1 | grep 'waits to rejoin' &&
    shown follow_secure 'snapshot=' && shown until_true both_sell coffee 12
}

secure_ends() { secure down --volumes --timeout 1 && [ -z "$(secure_ids)" ]; }

secure_compose_checks() {
  check 'the two commands of the secure example start two services that call each other' secure_starts
  check 'its containers are healthy, and keep the benchmark' secure_keeps_benchmark
  check 'each of them mounts only its own secrets' secrets_are_apart
  check 'no request fails when the leader is killed' under_requests leader_is_killed
  check 'none fails while a good change reaches both services' under_requests good_change_arrives
  check 'none fails while a bad change is refused and reverted' under_requests bad_change_is_refused
  check 'another up starts the killed member, and makes no new cluster or token' keeps_identity up_again
  check 'a snapshot is copied out and restored' snapshot_is_restored
  check "a service cannot read the other's settings, and a guest nothing" logins_are_enforced
  check 'down and up keep the cluster and the tokens' keeps_identity down_and_up
  check 'so does a restart of all containers' keeps_identity secure restart
  check 'Traefik restarts when its proxy dies, and stops in order' traefik_restarts_with_proxy
  check 'no request fails while the certificates are renewed' under_requests certificates_are_renewed
  check 'none fails while a member that has lost its volume rejoins' under_requests emptied_member_rejoins
  check 'the snapshot alone restores everything on a new machine' snapshot_is_restored_elsewhere
  check 'members that have all lost their volumes start no empty cluster' emptied_members_found_nothing
  check 'down removes the secure example' secure_ends
}
