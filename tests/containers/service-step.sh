# shellcheck shell=bash disable=SC2154,SC2016
# Steps of story.sh: a service under the package's template unit, behind Traefik and nginx, which retry nothing; and the other units.
helpers=()
proxies=(http://127.0.0.1:8000 http://127.0.0.1:8001)

in_background() {
  "$@" &
  helpers+=($!)
}

end_helpers() {
  [ ${#helpers[@]} = 0 ] || { kill "${helpers[@]}"; wait "${helpers[@]}"; } || true
  helpers=()
}

visit() { curl --silent --noproxy '*' --max-time 20 --output /dev/null --write-out "%{http_code} $1\n" "$@"; }

keep_visiting() { while [ -e loading ]; do visit "$1" || true; sleep 0.05; done >>visits; }

start_proxies() {
  local login=$work/muster-cluster/admin/shop.json
  cp -r "$tests"/../../examples/{rollout/confd,traefik/certificate.yaml} .
  sed -i 's|/services/web|/services/shop|' confd/conf.d/nginx.toml
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout default-key.pem -out default.pem 2>/dev/null
  in_background muster --connection "$login" render --log-level warn --confdir confd -- nginx -e stderr -p . -c nginx.conf -g 'daemon off;'
  in_background env -u MUSTER_CONNECTION musterd --proxy readonly --proxy-connection "$login" --listen-client-urls http://127.0.0.1:8500
  in_background env no_proxy='*' NO_PROXY='*' traefik --entryPoints.web.address=127.0.0.1:8001 --global.checkNewVersion=false \
    --providers.file.filename=certificate.yaml --providers.consulCatalog.endpoint.address=127.0.0.1:8500 \
    --providers.consulCatalog.watch --providers.consulCatalog.defaultRule='PathPrefix(`/`)'
}

# block START: the text of the code block in docs/systemd.md that begins so.
block() { awk -v RS='\n```' -v start="$1" 'index($0, start) == 1 { sub(/^[^\n]*\n/, ""); print }' "$tests/../../docs/systemd.md"; }

install_shop() {
  local root=$work/$1
  mkdir -p "$root/opt/shop" && cp "$tests/../../examples/rollout/app.mjs" "$root/opt/shop/" && cp muster-cluster/admin/shop.json "$root/root/"
  printf '#!/bin/sh\nPOOL=1 DATABASE=db1 exec /usr/lib/musterd/lib/node /opt/shop/app.mjs\n' >"$root/opt/shop/shop" && chmod +x "$root/opt/shop/shop"
  block 'ini shop.env' >"$root/root/shop.env"
  on "$1" "set -e; cd; $(block 'text\nuseradd')"
}

step_service() {
  local name url visitors=()
  for name in a b c; do install_shop $name; done
  start_proxies
  touch loading
  for url in "${proxies[@]}"; do
    eventually visit "$url" --fail
    for path in '' slow slow slow; do keep_visiting "$url/$path" & visitors+=($!); done
  done
  for name in a b c; do
    eventually muster status
    on "$(muster member list | sed -n 's/.* name=\(.\) .*isLeader=true.*/\1/p')" systemctl kill --kill-who main --signal KILL musterd
    on $name systemctl restart muster-run@shop
    expect 'instances after a restart' "$(muster ls --quorum /services/shop | wc -l)" 3
  done
  rm loading && wait "${visitors[@]}"
  end_helpers
  sort visits | uniq --count
  expect 'answers' "$(sort --unique visits | cut -c 1-3 | xargs)" '200 200 200 200'

  # Under systemd's default the program gets its signal early, but it must not get a second one.
  mkdir "$work/a/etc/systemd/system/muster-run@shop.service.d"
  printf '[Service]\nKillMode=control-group\n' >"$work/a/etc/systemd/system/muster-run@shop.service.d/default.conf"
  on a 'sed -i "s/--port/--linger 0s --port/" /etc/muster/shop.env && systemctl daemon-reload && systemctl restart muster-run@shop'
  eventually on a 'journalctl --unit muster-run@shop | grep "set KillMode=mixed"'
  curl --silent --noproxy '*' --max-time 20 --dump-header begun "http://${addresses[a]}:8080/slow" &
  eventually test -s begun
  on a systemctl stop muster-run@shop
  wait $!
}

# property NAME UNIT PROPERTY
property() { on "$1" systemctl show --value --property "$3" "$2"; }

# drop_in NAME UNIT LINE…
drop_in() {
  mkdir -p "$work/$1/etc/systemd/system/$2.service.d"
  printf '%s\n' '[Service]' "${@:3}" >"$work/$1/etc/systemd/system/$2.service.d/story.conf"
  on "$1" systemctl daemon-reload
}

has_waited() { [ $(($(cut -d . -f 1 /proc/uptime) - $1)) -gt "$2" ]; }

# It follows step_service. systemd's timeouts are shortened, so that each of these would exceed them.
step_units() {
  local began name
  muster token add discovery --role muster:discovery --out "$work/b/root/discovery.json"
  muster token add backup --role muster:backup --out "$work/b/root/backup.json"
  on b "set -e; cd; $(block 'text\ninstall -D --mode=0600 --owner=muster-agent'); $(block 'text\ninstall -D --mode=0600 backup.json')"
  eventually ip netns exec b curl --silent --noproxy '*' --fail http://127.0.0.1:9000/
  eventually ip netns exec b sh -c 'dig +short @127.0.0.1 shop.service.muster | grep 10.0.0.3'
  eventually ip netns exec b sh -c "curl --silent --noproxy '*' http://127.0.0.1:8500/v1/health/service/shop | grep 10.0.0.3"
  # A program's registration is saved within the unit's sandbox, and outlasts a restart of the unit.
  local agent=(ip netns exec b curl --silent --show-error --fail --noproxy '*' --header "X-Consul-Token: $(muster token add shop | grep -o 'muster_[0-9a-f]*')")
  "${agent[@]}" -X PUT --data '{"Name": "shop", "ID": "old", "Port": 1, "Check": {"TTL": "1h"}}' http://127.0.0.1:8500/v1/agent/service/register
  on b systemctl restart muster-proxy
  eventually "${agent[@]}" -X PUT http://127.0.0.1:8500/v1/agent/check/fail/service:old
  "${agent[@]}" -X PUT http://127.0.0.1:8500/v1/agent/service/deregister/old
  on b 'muster snapshot status /var/lib/muster-backup/*.snap && systemctl list-timers | grep muster-backup.service'

  on c systemctl stop muster-run@shop
  drop_in c muster-run@shop TimeoutStartSec=5 TimeoutStopSec=1
  printf '#!/bin/sh\nsleep 6\ntrap "sleep 2; kill \\$!; wait; touch /tmp/finished" TERM\n/opt/shop/shop &\nwait\n' >"$work/c/opt/shop/slow"
  on c 'chmod +x /opt/shop/slow && sed -i "s|/opt/shop/shop|/opt/shop/slow|; s/--port/--linger 0s --port/" /etc/muster/shop.env'
  on c 'systemctl start muster-run@shop && systemctl stop muster-run@shop && test -e /tmp/finished'
  expect 'the result of a slow start and stop' "$(property c muster-run@shop Result)" success

  # As at a shutdown, and then a boot without the other machines.
  on b systemctl stop muster-run@shop musterd-ready.target musterd
  [ "$(property b muster-run@shop InactiveEnterTimestampMonotonic)" -le "$(property b musterd ActiveExitTimestampMonotonic)" ]
  for name in a c; do on $name systemctl stop musterd; done
  drop_in b musterd TimeoutStartSec=10
  began=$(cut -d . -f 1 /proc/uptime)
  on b systemctl start --no-block musterd muster-run@shop
  eventually visit "http://${addresses[b]}:8080/" --fail
  eventually has_waited "$began" 13
  expect 'a member without a majority' "$(property b musterd SubState) $(property b musterd NRestarts)" 'start 0'
  on b rm -r /etc/systemd/system/musterd.service.d
  on b systemctl daemon-reload
  for name in a c; do on $name systemctl start musterd; done
  eventually on b systemctl is-active musterd-ready.target

  on b systemctl disable --now muster-ambassador muster-dns muster-proxy muster-backup.timer
  for name in a b c; do on $name systemctl disable --now --no-block muster-run@shop; done
}
