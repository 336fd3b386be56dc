# shellcheck shell=bash disable=SC2154
# muster in an application's image, with the lines of docs/own-image.md. For run.sh, which has the daemon, muster's image, and $work.
#
# No image can be fetched here, so three are made: a Debian, one with musl in Alpine's layout, and one that holds only a static program.

own=$work/own
own_kinds='debian musl static'

# What real images set for their application. The first two lines would stop muster's Node.js, or change what it loads.
own_variables='ENV NODE_OPTIONS="--require ./tracing.js --experimental-policy=policy.json --inspect --max-old-space-size=8"
ENV LD_PRELOAD=/app/lib/libpreload.so LD_LIBRARY_PATH=/app/lib OPENSSL_CONF=/app/lib/libstdc++.so.6
ENV PATH=/app:/usr/local/bin:/usr/bin:/bin NODE_DEBUG=net NODE_NAME=worker-1 spring.profile="two words" EMPTY=
USER 4711:4711'

# own_application KIND COMPILER…
own_application() {
  local app=$own/$1/app
  shift
  mkdir -p "$app/lib" && "$@" -std=c2x tests/containers/shop.c -o "$app/shop" || return 1
  echo 'int puts(const char *); void greet(void) { puts("hello"); }' | "$1" -shared -fPIC -x c - -o "$app/lib/libpreload.so" &&
    echo '[no library' | tee "$app/lib/libstdc++.so.6" "$app/lib/libatomic.so.1"
}

own_images_build() {
  local kind lines loader name machine
  machine=$(uname -m)
  lines=$(blocks dockerfile COPY <docs/own-image.md) && [ -n "$lines" ] || return 1
  own_application debian "$machine-linux-gnu-gcc" && own_application musl musl-gcc && own_application static musl-gcc -static || return 1

  loader=ld-musl-$machine.so.1 name=libc.musl-$machine.so.1
  mkdir "$own/musl/"{lib,etc} && cp "/lib/$loader" "$own/musl/lib/" && ln -s "$loader" "$own/musl/lib/$name" &&
    echo 3.22.0 >"$own/musl/etc/alpine-release" &&
    patchelf --replace-needed libc.so "$name" "$own/musl/app/shop" "$own/musl/app/lib/libpreload.so" || return 1
  # It stands in for an old Node.js of the application, which muster must neither use nor hide.
  printf '#!/bin/sh\necho v16.20.2\n' >"$own/debian/app/node" && chmod +x "$own/debian/app/node" && chmod -R a+rX "$own" || return 1

  for kind in $own_kinds; do
    {
      if [ "$kind" = debian ]; then
        printf 'FROM %s\nRUN rm /usr/local/bin/node /usr/lib/*/libatomic.so.1*\n' "$base_name"
      else echo 'FROM scratch'; fi
      # The page's waits are for real traffic.
      printf '%s\n' 'COPY . /' "$own_variables" "${lines/\"--\"/\"--linger=0s\", \"--settle=1s\", \"--\"}"
    } | $docker build --tag "shop-$kind" --file - "$own/$kind" || return 1
  done
}

own_admin() { $docker exec --env MUSTER_CONNECTION=/own/cluster/admin/connection.json store muster "$@"; }

own_store_starts() {
  mkdir "$own/secrets" && node_modules/.bin/node dist/bin/muster.js init --dir "$own/secrets/cluster" store=store &&
    chown -R 1000 "$own/secrets" && $docker network create shop &&
    $docker run --detach --name store --network shop --no-healthcheck --volume "$own/secrets:/own" \
      --env MUSTER_CONFIG_FILE=/own/cluster/store muster &&
    until_true own_admin set /config/shop/colour red && own_admin service add shop --out /own/shop.json &&
    chown 4711 "$own/secrets/shop.json"
}

# own_run KIND OPTION…: the page's line, with more options. The container's name is its kind.
own_run() {
  local kind=$1 line
  shift
  line=$(blocks text 'docker run' <docs/own-image.md)
  # Only Debian gets the page's /tmp. The others have none at all.
  [ "$kind" = debian ] || line=${line/ --tmpfs \/tmp/}
  (cd "$own/secrets" && as_reader "${line% shop} --name $kind --cap-drop ALL $* shop-$kind")
}

own_environment() { curl -sS --fail --max-time 5 "http://$(address_of "$1"):8080/"; }
own_pid() { $docker inspect --format '{{.State.Pid}}' "$1"; }
own_logs_have() { $docker logs "$1" 2>&1 | grep --fixed-strings -- "$2"; }
own_listed() { [ "$(own_admin ls /services/shop | grep --count :shop:8080)" = "$1" ]; }

# Debian's and the musl one find the member through Docker's DNS. The third has only /etc/hosts. Only Debian has an nsswitch.conf.
own_copies_register() {
  local kind
  own_run debian && own_run musl &&
    own_run static --add-host "store:$(address_of store)" --volume /dev/null:/etc/resolv.conf:ro && until_true own_listed 3 && return
  for kind in $own_kinds; do $docker logs --tail 15 "$kind"; done
  return 1
}

# Docker adds HOME and HOSTNAME. Only a muster with a socket has an agent to name.
own_environment_is_kept() {
  local kind
  for kind in $own_kinds; do
    diff <(own_environment "$kind" | grep -vE '^(HOME|HOSTNAME|MUSTER_SERVICE_(NAME|ID|PORT|ADDRESS|AGENT))=' | sort) \
      <($docker inspect --format '{{range .Config.Env}}{{println .}}{{end}}COLOUR=red' "$kind" | sort) || return 1
  done
  [ "$($docker exec debian node --version)" = v16.20.2 ]
}

own_muster_is_apart() {
  local kind files
  for kind in $own_kinds; do
    files=$(awk '$6 ~ /^\// { print $6 }' "/proc/$(own_pid "$kind")/maps" | sort -u)
    grep /opt/muster/lib/libc.so.6 <<<"$files" && ! grep -v /opt/muster/ <<<"$files" || return 1
    ! $docker logs "$kind" 2>&1 | grep -E '^(NET|Debugger|ERROR: ld.so)' || return 1
  done
}

own_has_no_zombie() { ! ps --ppid "$(own_pid "$1")" -o state= | grep Z; }
own_has_colour() { own_environment "$1" | grep -x "COLOUR=$2"; }

own_change_restarts() {
  local kind
  own_admin set /config/shop/colour blue || return 1
  for kind in $own_kinds; do until_true own_has_colour "$kind" blue && until_true own_has_no_zombie "$kind" || return 1; done
  until_true own_listed 3
}

own_socket_needs_a_folder() {
  $docker exec debian /opt/muster/bin/muster agent status | grep shop && own_logs_have static MUSTER_RUNTIME_DIR
}

# own_command NAME COMMAND ARGUMENT…: another of the folder's commands in the image with musl, which has no shell and no /tmp.
own_command() {
  $docker run --detach --name "$1" --network shop --read-only --cap-drop ALL --volume "$own/secrets/shop.json:/shop.json:ro" \
    --volume "$own/confd:/confd:ro" --entrypoint "/opt/muster/bin/$2" shop-musl "${@:3}"
}

own_missing_shell_is_named() {
  mkdir -p "$own/confd/"{conf.d,templates} && echo '{{getv "/config/shop/colour"}}' >"$own/confd/templates/shop.tmpl" &&
    printf '%s\n' '[template]' 'src = "shop.tmpl"' 'dest = "/dev/shm/shop.conf"' 'keys = ["/config/shop"]' 'reload_cmd = "reload"' \
      >"$own/confd/conf.d/shop.toml" && chmod -R a+rX "$own/confd" &&
    own_command reloader muster --connection /shop.json render --onetime --confdir /confd &&
    [ "$($docker wait reloader)" != 0 ] && own_logs_have reloader 'there is no /bin/sh'
}

own_proxy_serves() {
  own_command proxy musterd --proxy on --proxy-connection /shop.json --data-dir /dev/shm/proxy \
    --listen-client-urls http://127.0.0.1:2379 &&
    until_true $docker exec proxy /opt/muster/bin/muster --endpoints http://127.0.0.1:2379 get /config/shop/colour && stops_in_order proxy
}

own_copies_stop() {
  local kind
  for kind in $own_kinds; do stops_in_order "$kind" || return 1; done
  own_listed 0
}

own_clean_up() {
  # shellcheck disable=SC2086
  $docker rm --force --volumes store reloader proxy $own_kinds
  $docker network rm shop
}

own_image_checks() {
  check "the lines of docs/own-image.md build on Debian, on musl and on an empty image" own_images_build
  check 'a member from muster init gives the service a connection file' own_store_starts
  check 'each of the three registers over TLS, under an unknown uid and on a read-only root' own_copies_register
  check "their programs get exactly the container's variables and the keys, and keep their own node" own_environment_is_kept
  check "their muster loads nothing of the image, and ignores the application's variables" own_muster_is_apart
  check 'a change restarts their programs, and leaves no zombie' own_change_restarts
  check 'muster agent works with a /tmp, and the log says what to do without one' own_socket_needs_a_folder
  check 'a reload_cmd without a shell says what is missing' own_missing_shell_is_named
  check 'musterd from the same folder serves as a proxy' own_proxy_serves
  check 'SIGTERM deregisters the three, and ends them with status 0' own_copies_stop
  own_clean_up >/dev/null 2>&1
}
