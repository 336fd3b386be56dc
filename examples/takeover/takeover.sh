#!/bin/bash
# Three clients are at work on an etcd. It is stopped, and musterd takes its place. All that they notice is a pause.
set -euo pipefail
folder=$(mktemp -d)
cd "$folder"
trap 'kill $(jobs -p) || true; wait; rm -r "$folder"' EXIT

clients=http://127.0.0.1:2379
peers=http://127.0.0.1:2380
options="--name infra1 --data-dir infra1.etcd --enable-v2=true
  --listen-client-urls $clients --advertise-client-urls $clients
  --listen-peer-urls $peers --initial-advertise-peer-urls $peers --initial-cluster infra1=$peers"
keys=$clients/v2/keys

# Puts jobs into a queue, and notes each that was acknowledged.
producer() {
  until [ -e enough ]; do
    if curl -sf -o /dev/null -X POST "$keys/jobs" -d value=job; then echo job >>acknowledged; else sleep 0.1; fi
  done
}

# Follows the queue from event to event, and goes on behind the last one that it saw.
watcher() {
  next=1
  while true; do
    event=$(curl -sf "$keys/jobs?wait=true&recursive=true&waitIndex=$next") || sleep 0.1
    [ -n "$event" ] || continue
    echo "$event" >>seen
    next=$(($(sed 's/.*"modifiedIndex":\([0-9]*\).*/\1/' <<<"$event") + 1))
  done
}

# Keeps a service registered. Without it the key is gone after five seconds.
announcer() {
  curl -sf -o /dev/null -X PUT "$keys/services/web" -d value=10.0.0.7:80 -d ttl=5
  while sleep 1; do
    curl -sf -o /dev/null -X PUT "$keys/services/web" -d refresh=true -d prevExist=true -d ttl=5 || true
  done
}

started() {
  until curl -sf "$clients/health" >/dev/null; do sleep 0.1; done
}

etcd $options 2>etcd.log &
server=$!
started
producer &
producing=$!
watcher &
announcer &
sleep 2

kill $server
wait $server || true
echo "etcd has ended: $(wc -l <acknowledged) jobs were acknowledged"

musterd $options 2>musterd.log &
started
sleep 2

# A killed producer would leave its curl behind, which could add a job after they are counted.
touch enough
wait $producing
queued=$(curl -sf "$keys/jobs" | grep -o '"value":"job"' | wc -l)
until [ "$(wc -l <seen)" -ge "$queued" ]; do sleep 0.1; done
echo "acknowledged: $(wc -l <acknowledged), in the queue: $queued, seen by the watcher: $(wc -l <seen)"
curl -sf "$keys/services/web"
