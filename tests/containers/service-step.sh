# shellcheck shell=bash disable=SC2154,SC2016
# A step of story.sh: a service under the package's template unit, behind Traefik and nginx, which retry nothing.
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

# With the settings and the commands of docs/run.md.
install_shop() {
  local root=$work/$1 blocks='index($0, start) == 1 { sub(/^[^\n]*\n/, ""); print }' run_page=$tests/../../docs/run.md
  mkdir -p "$root/opt/shop" && cp "$tests/../../examples/rollout/app.mjs" "$root/opt/shop/" && cp muster-cluster/admin/shop.json "$root/root/"
  printf '#!/bin/sh\nPOOL=1 DATABASE=db1 exec /usr/lib/musterd/lib/node /opt/shop/app.mjs\n' >"$root/opt/shop/shop" && chmod +x "$root/opt/shop/shop"
  awk -v RS='\n```' -v start='ini shop.env' "$blocks" "$run_page" >"$root/root/shop.env"
  on "$1" "set -e; cd; $(awk -v RS='\n```' -v start='text\nuseradd' "$blocks" "$run_page")"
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
  for name in a b c; do on $name systemctl disable --now --no-block muster-run@shop; done
}
