#!/usr/bin/env bash
# acceptance.sh FOLDER RUNNER…: the test that every artifact passes. Three members, curl on /v2/keys, the console in Chromium, a sidecar
# and a reload.
#
# `RUNNER… musterd ARGUMENT…` runs a command of the artifact as its user, who sees the empty FOLDER under the same path. Call this as root,
# in a network of its own. The runner must end in an exec, so that signals and systemd's messages can be checked. If it cannot, as with
# `docker run`, set INDIRECT=yes.
set -Eeuo pipefail
repository=$(realpath "$(dirname "$0")/../..") work=$1 runner=("${@:2}") pids=()
export MUSTER_RUNTIME_DIR=$work/run MUSTER_ENDPOINTS=http://127.0.0.2:2379,http://127.0.0.3:2379
umask 022
chmod 1777 "$work"
ip link set lo up

finish() {
  status=$?
  kill "${pids[@]}" 2>/dev/null || true
  [ $status = 0 ] || tail -n 5 "$work"/*.log
  [ $status = 0 ] || echo "failed in line ${line:-?} of acceptance.sh"
  wait
  exit $status
}
trap finish EXIT
trap 'line=$LINENO' ERR

eventually() {
  local deadline=$((SECONDS + 90))
  until "$@"; do
    [ $SECONDS -lt $deadline ] || return 1
    sleep 0.1
  done
}
is_direct() { [ -z "${INDIRECT:-}" ]; }
muster() { "${runner[@]}" muster "$@"; }
put() { curl -s --fail --max-time 10 -L -X PUT "http://$1:2379/v2/keys/$2" -d "value=$3"; }
holds() { [[ $(curl -s --max-time 10 -L "http://127.0.0.3:2379/v2/keys/$1?quorum=true") == *"$2"* ]]; }
is_down() { ! curl -s --max-time 5 "http://$1:2379/version"; }

# Stands in for systemd, which by default believes only the process that it started.
python3 -u - >"$work/systemd.log" <<'PY' &
import socket, struct
heard = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
heard.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
heard.bind('\0notify')
print('listening')
for _ in range(1000):
    text, [(_, _, sender)], _, _ = heard.recvmsg(4096, 64)
    for line in text.decode().splitlines():
        print(struct.unpack('3i', sender)[0], line)
PY
pids[0]=$!
eventually grep -qs listening "$work/systemd.log"
told_systemd() { ! is_direct || eventually grep --quiet "^${pids[$1]} $2" "$work/systemd.log"; }

echo 'three members'
for n in 1 2 3; do
  NOTIFY_SOCKET=@notify "${runner[@]}" musterd --name m$n --data-dir "$work/m$n" \
    --listen-client-urls http://127.0.0.$n:2379 --advertise-client-urls http://127.0.0.$n:2379 \
    --listen-peer-urls http://127.0.0.$n:2380 --initial-advertise-peer-urls http://127.0.0.$n:2380 \
    --initial-cluster m1=http://127.0.0.1:2380,m2=http://127.0.0.2:2380,m3=http://127.0.0.3:2380 >"$work/m$n.log" 2>&1 &
  pids[n]=$!
done
for n in 1 2 3; do
  eventually grep -qs '^musterd is ready' "$work/m$n.log"
  told_systemd $n READY=1
done
# Root could read files that the real user cannot.
[ "$(stat --format %u "$work/m1")" != 0 ]

echo 'curl and the console'
eventually put 127.0.0.1 message Hello
eventually holds message '"value":"Hello"'
"$repository/node_modules/.bin/node" "$repository/tests/containers/open-console.ts" http://127.0.0.1:2379

echo 'two members go on without the third'
if is_direct; then kill -KILL "${pids[1]}"; else kill -TERM "${pids[1]}"; fi
eventually is_down 127.0.0.1
eventually put 127.0.0.2 config/greeting hi
eventually holds config/greeting '"value":"hi"'
status=0 && muster get /missing || status=$?
[ $status = 4 ]
[ "$(muster env --onetime /config -- sh -c 'echo $GREETING')" = hi ]
# Debian's sh drops such a variable, and the archive has no other shell to start from.
! is_direct || [ -n "${STARTS_FROM_SH:-}" ] || [ "$(env a.b=kept "${runner[@]}" muster env --onetime /config -- printenv a.b)" = kept ]

echo 'a sidecar'
"${runner[@]}" muster register db --id a --host 10.0.0.7 --port 5432 --ttl 3600 -- sleep 600 >"$work/register.log" 2>&1 &
pids[4]=$!
eventually holds services/db/a 10.0.0.7:5432
eventually muster discover db --output env >"$work/discover.log"
grep --quiet DB_ADDRESSES=10.0.0.7:5432 "$work/discover.log"
kill -TERM "${pids[4]}"
eventually holds services/db/a '"errorCode":100'

echo 'a reload'
mkdir "$work/conf.d" "$work/templates"
echo 'greeting {{getv "/config/greeting"}}' >"$work/templates/app.tmpl"
cat >"$work/conf.d/app.toml" <<TOML
[template]
src = "app.tmpl"
dest = "$work/app.conf"
keys = ["/config"]
reload_cmd = "cat $work/app.conf >>$work/reloads.log"
TOML
"${runner[@]}" muster render --confdir "$work" --watch >"$work/render.log" 2>&1 &
pids[5]=$!
eventually grep -qs 'greeting hi' "$work/reloads.log"
eventually put 127.0.0.2 config/greeting bye
eventually grep -qs 'greeting bye' "$work/reloads.log"

echo 'all stop with status 0'
for n in 5 2 3; do
  kill -TERM "${pids[n]}"
  wait "${pids[n]}"
done
for n in 2 3; do told_systemd $n STOPPING=1; done
