# shellcheck shell=bash disable=SC2154
# How the scenarios act as the README's reader, and what they observe. For run.sh.

# The reader's copy of the example, with `muster` on the PATH.
example=$work/example
copy_example() { cp -r examples/kubernetes "$example" && rm -rf "$example/muster-cluster"; }
copy_example && mkdir "$work/bin"
printf '#!/bin/bash\nexec %q %q "$@"\n' "$PWD/node_modules/.bin/node" "$PWD/dist/bin/muster.js" >"$work/bin/muster"
chmod +x "$work/bin/muster"

as_reader() { [ -n "$1" ] && (cd "$example" && PATH=$work/bin:$PATH on_node timeout 600 bash -xc "$1"); }
admin() { as_reader "./admin ${*@Q}"; }

# recipe HEADING [NUMBER]: the first code block under that heading, or a later one. It is in the example's README, unless PAGE names another page.
recipe() {
  awk -v heading="$1" -v wanted="${2:-1}" '
    /^#+ / && !inside { sub(/^#+ /, ""); found = $0 == heading }
    /^```/ { inside = !inside; number += found && inside; next }
    found && inside && number == wanted' "${PAGE:-examples/kubernetes/README.md}"
}
follow() { as_reader "$(recipe "$@")"; }

use_namespace() { kubectl config set-context --current --namespace "$1"; }
log_has() { kubectl logs "$1" --all-containers --ignore-errors | grep --fixed-strings -- "$2"; }

# has_voters COUNT: so many members vote, and all are healthy.
has_voters() {
  admin status 2>/dev/null | tee "$work/status" && [ "$(grep -cE '^muster-[0-9] .* (leader|follower) ' "$work/status")" = "$1" ]
}

ready_pods() { kubectl get pods --selector app=muster --no-headers | awk '$2 == "1/1" { print $1 }' | paste -sd' '; }
are_ready() { [ "$(ready_pods)" = "$*" ]; }
none_has_crashed() { kubectl get pods --selector app=muster --no-headers | awk '{ print } $4 != 0 { bad = 1 } END { exit bad || !NR }'; }
pod_ids() { kubectl get pods "$@" --output 'jsonpath={.items[*].metadata.uid}'; }
has_pods() { [ "$(pod_ids "${@:2}" | wc -w)" = "$1" ]; }
scale_to() { kubectl scale statefulset muster --replicas "$1" && until_true has_pods "$1" --selector app=muster; }

show_pods() {
  local namespace pod
  kubectl get pods --all-namespaces --no-headers | while read -r namespace pod state; do
    echo "--- $namespace/$pod $state"
    kubectl --namespace "$namespace" logs "$pod" --all-containers --ignore-errors --tail 12 | cut -c -250
  done
}

# may_evict POD: asks as `kubectl drain` does, without doing it.
may_evict() {
  kubectl create --raw "/api/v1/namespaces/muster/pods/$1/eviction?dryRun=All" --filename - \
    <<<"{ \"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": { \"name\": \"$1\" } }"
}
eviction_is_refused() { { may_evict "$1" 2>&1 || :; } | grep 'disruption budget'; }

# start_load URL [CONNECTION]: load.mjs, as the pod `load` of the present namespace.
start_load() {
  kubectl create secret generic load --from-file tests/kubernetes/load.mjs ${2:+--from-file "connection.json=$2"} &&
    kubectl create --filename - <<END &&
apiVersion: v1
kind: Pod
metadata: { name: load }
spec:
  restartPolicy: Never
  containers:
    - name: load
      image: $registry/muster:$version
      command: [node, /load/load.mjs, "$1"${2:+, /load/connection.json}]
      readinessProbe: { tcpSocket: { port: 9000 }, periodSeconds: 1 }
      resources: { requests: { cpu: 50m } }
      volumeMounts: [{ name: load, mountPath: /load }]
  volumes: [{ name: load, secret: { secretName: load } }]
END
    kubectl wait --for condition=Ready pod/load --timeout 2m &&
    load_address=$(kubectl get pod load --output 'jsonpath={.status.podIP}')
}

ask_load() { on_node curl --silent --show-error --max-time 60 "http://$load_address:9000/$1" | tee /dev/stderr; }
nothing_is_lost() { ask_load lost | grep --quiet '"acknowledged":[1-9][0-9]\+,"lost":0,'; }
load_is_served() { ask_load report | grep --quiet '"succeeded":[1-9][0-9]*,"failed":0,'; }

# without_failures COMMAND…: meanwhile, no request fails.
without_failures() {
  ask_load report >/dev/null 2>&1 && "$@" && until_true nothing_is_lost || return 1
  ask_load report | tee -a "$work/reports" | grep --quiet '"succeeded":[1-9][0-9]\+,"failed":0,"empty":0,'
}

# without_losses COMMAND…: requests may fail meanwhile, but none gets the answer of an empty store.
without_losses() {
  ask_load report >/dev/null 2>&1 && "$@" && until_true nothing_is_lost || return 1
  ask_load report | tee -a "$work/reports" | grep --quiet '"empty":0,' && until_true load_is_served
}
