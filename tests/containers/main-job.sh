#!/usr/bin/env bash
# main-job.sh DIRECTORY: the commands that are installed there run three members, which keep a key when one of them is killed. Each process
# that is started must be muster itself: it gets the signals, gives the exit status, and tells systemd. In a network of its own, as root.
set -euo pipefail
if [ -z "${MUSTER_OWN_NETWORK:-}" ]; then
  exec env MUSTER_OWN_NETWORK=yes unshare --net bash "$0" "$@"
fi
ip link set lo up
work=$(mktemp -d /tmp/muster-job.XXXXXX) pids=()
PATH=$(realpath "$1"):$PATH
export MUSTER_RUNTIME_DIR=$work/run
finish() {
  status=$?
  kill -KILL "${pids[@]}" 2>/dev/null || true
  [ $status = 0 ] || tail -n 12 "$work"/*.log
  rm -rf "$work"
  exit $status
}
trap finish EXIT
trap 'echo "failed: $BASH_COMMAND"' ERR

eventually() {
  local deadline=$((SECONDS + 60))
  until "$@"; do
    [ $SECONDS -lt $deadline ] || return 1
    sleep 0.1
  done
}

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
eventually grep --quiet listening "$work/systemd.log"

for n in 1 2 3; do
  NOTIFY_SOCKET=@notify musterd --name m$n --data-dir "$work/m$n" \
    --listen-client-urls http://127.0.0.$n:2379 --advertise-client-urls http://127.0.0.$n:2379 \
    --listen-peer-urls http://127.0.0.$n:2380 --initial-advertise-peer-urls http://127.0.0.$n:2380 \
    --initial-cluster m1=http://127.0.0.1:2380,m2=http://127.0.0.2:2380,m3=http://127.0.0.3:2380 >"$work/m$n.log" 2>&1 &
  pids[n]=$!
done
for n in 1 2 3; do eventually grep --quiet "^${pids[n]} READY=1" "$work/systemd.log"; done

put() { curl -sS --fail --max-time 10 -L -X PUT "http://$1:2379/v2/keys/$2" -d "value=$3"; }
eventually put 127.0.0.1 message Hello
kill -KILL "${pids[1]}"
eventually put 127.0.0.2 config/greeting hi
if curl -s --max-time 5 http://127.0.0.1:2379/version; then echo 'a member outlived SIGKILL' && false; fi

export MUSTER_ENDPOINTS=http://127.0.0.2:2379,http://127.0.0.3:2379
[ "$(muster get --quorum /message)" = Hello ]
status=0 && muster get /missing || status=$?
[ $status = 4 ]
[ "$(env a.b=kept muster env --onetime /config -- printenv GREETING a.b | xargs)" = 'hi kept' ]

for n in 2 3; do
  kill -TERM "${pids[n]}"
  wait "${pids[n]}"
  eventually grep --quiet "^${pids[n]} STOPPING=1" "$work/systemd.log"
done
