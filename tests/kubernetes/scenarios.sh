# shellcheck shell=bash disable=SC2154
# What happens to a cluster on Kubernetes, one function for each check of run.sh. Each leaves the cluster healthy for the next.

secure_cluster_starts() {
  follow 'With TLS and logins' && has_voters 3 && kubectl rollout status deployment/muster-backup --timeout 2m &&
    admin token add load --role root --out muster-cluster/admin/load.json &&
    start_load https://muster.muster.svc:2379 "$example/muster-cluster/admin/load.json" && until_true nothing_is_lost
}

guests_are_refused() {
  kubectl exec load -- node --eval '
    const { ca } = JSON.parse(fs.readFileSync("/load/connection.json"))
    https.get("https://muster.muster.svc:2379/v2/keys/first", { ca }, ({ statusCode }) => process.exit(statusCode === 401 ? 0 : 1))'
}

# A member's own key shows that the search can find one.
admin_folder_stays_outside() {
  local secret folder=$example/muster-cluster
  kubectl get secrets --all-namespaces --output 'go-template={{range .items}}{{range .data}}{{base64decode .}}{{end}}{{end}}' >"$work/secrets"
  grep --quiet --fixed-strings "$(grep -A 1 'BEGIN PRIVATE' "$folder/muster-0/peer.pem" | tail -n 1)" "$work/secrets" || return 1
  for secret in "$(sed -n 3p "$folder/admin/ca-key.pem")" "$(sed -n 3p "$folder/admin/peer-ca-key.pem")" \
    "$(sed -n 's/.*"token": "\(.*\)".*/\1/p' "$folder/admin/connection.json")"; do
    ! grep --quiet --fixed-strings -- "$secret" "$work/secrets" || return 1
  done
}

# The pod `load` has the variables of the Service.
service_variables_do_no_harm() {
  kubectl exec load -- sh -ec '
    test "$MUSTER_SERVICE_PORT" = 2379
    muster --connection /load/connection.json run worker --no-group -- sh -c "test -z \"\$MUSTER_SERVICE_PORT\""
    musterd --data-dir /tmp/data >/tmp/log 2>&1 &
    until grep "musterd is ready" /tmp/log; do kill -0 $! && sleep 0.1; done
    kill $!
    ! grep unrecognized /tmp/log'
}

# only_reaches NAME COUNT FLAGS: from the pod `load`, each URL that the members advertise leads to the cluster that these flags select.
only_reaches() {
  kubectl exec load -- sh -ec "
    muster $3 set /whose $1 >/dev/null
    for url in \$(muster $3 member list | grep -o 'https\?://[^ ]*:2379'); do
      muster $3 --no-sync --endpoints \$url get --quorum /whose
    done" | grep -cx "$1" | grep -x "$2"
}

secure_twin_stays_apart() {
  # The second cluster needs an admin folder of its own. copy_example and as_reader use this variable.
  local example=$work/twin
  copy_example &&
    as_reader "$(recipe 'With TLS and logins' | sed 's/namespace muster/namespace twin/; s/\.muster\.svc/.twin.svc/g')" &&
    use_namespace muster && kubectl exec -i load -- sh -c 'cat >/tmp/twin.json' <"$example/muster-cluster/admin/connection.json" &&
    only_reaches twin 3 '--connection /tmp/twin.json' && only_reaches first 3 '--connection /load/connection.json' &&
    kubectl delete namespace twin
}

restarts_all() {
  local before pod
  before=$(pod_ids --selector app=muster) && "$@" && until_true has_voters 3 || return 1
  for pod in $before; do ! pod_ids --selector app=muster | grep "$pod" || return 1; done
}

upgrade_replaces_the_image() {
  restarts_all follow 'Restart and upgrade' 2 &&
    [ "$(kubectl get pods --selector app=muster --output 'jsonpath={.items[*].spec.containers[*].image}' | grep -o ':2.0.1' | wc -l)" = 3 ]
}

served_certificate() {
  on_node openssl s_client -connect "$(kubectl get pod muster-1 --output 'jsonpath={.status.podIP}'):2379" </dev/null 2>/dev/null | openssl x509
}
serves_its_folder() { [ "$(served_certificate)" = "$(openssl x509 -in "$example/muster-cluster/muster-1/server.pem")" ]; }

certificates_are_renewed() {
  local pods old
  pods=$(pod_ids --selector app=muster) && old=$(served_certificate) && follow 'With TLS and logins' 2 && until_true serves_its_folder &&
    [ "$(served_certificate)" != "$old" ] && [ "$(pod_ids --selector app=muster)" = "$pods" ] && none_has_crashed
}

applications_start() {
  follow Applications && follow Applications 3 && kubectl --namespace shop create --filename - <<END &&
apiVersion: v1
kind: Pod
metadata: { name: caller }
spec:
  restartPolicy: Never
  containers:
    - name: caller
      image: $registry/muster:$version
      command: [muster, --connection, /muster/front.json, ambassador, --http, "front=0.0.0.0:8080"]
      resources: { requests: { cpu: 50m } }
      volumeMounts: [{ name: muster, mountPath: /muster }]
  volumes: [{ name: muster, secret: { secretName: front-muster } }]
END
    kubectl --namespace shop wait --for condition=Ready pod/caller --timeout 2m &&
    caller=http://$(kubectl --namespace shop get pod caller --output 'jsonpath={.status.podIP}'):8080 && until_true front_calls_web
}
call_front() { on_node curl --silent --show-error --max-time 10 "$caller" 2>&1; }
front_calls_web() { call_front | grep '^front, and web-'; }

# while_called COMMAND…: meanwhile, every call of `front` gets the answer of `web`.
while_called() {
  local calls status=0
  rm -f "$work/enough"
  for _ in $(seq 6000); do
    [ ! -e "$work/enough" ] || break
    echo "$(date +%T) $(call_front | paste -s)"
    sleep 0.1
  done >"$work/calls" &
  calls=$!
  "$@" || status=1
  touch "$work/enough" && wait $calls
  echo "$(wc -l <"$work/calls") calls of front" | tee -a "$work/reports" | grep '^[1-9][0-9]' &&
    ! grep --invert-match ' front, and web-' "$work/calls" && return $status
}

web_has_colour() {
  local pod
  for pod in $(kubectl --namespace shop get pods --selector app=web --output name); do
    kubectl --namespace shop exec "$pod" -- sh -c "grep --quiet --null-data --line-regexp COLOUR=$1 /proc/[0-9]*/environ" || return 1
  done
}
colour_reaches_web() { admin set /config/web/colour "$1" && until_true web_has_colour "$1"; }

applications_change() {
  local pods
  pods=$(pod_ids --namespace shop --selector app=web) && colour_reaches_web blue &&
    [ "$(pod_ids --namespace shop --selector app=web)" = "$pods" ] &&
    kubectl --namespace shop rollout restart deployment && kubectl --namespace shop rollout status deployment --timeout 3m &&
    until_true has_pods 5 --namespace shop
}

further_pods_wait() {
  scale_to 5 && until_true log_has muster-3 "$1" && until_true log_has muster-4 "$1" &&
    are_ready muster-{0..2} && none_has_crashed
}

scaling_alone_is_harmless() {
  further_pods_wait 'is not a member' && has_voters 3 && { as_reader ./apply 2>&1 || :; } | grep 'has 3 members, but 5 pods' &&
    scale_to 3 && has_voters 3
}

cluster_grows() { follow Grow && until_true has_voters 5 && none_has_crashed; }

budget_protects_five_voters() {
  until_true may_evict muster-0 && scale_to 3 && eviction_is_refused muster-0 &&
    as_reader ./apply && kubectl rollout status statefulset/muster --timeout 3m && until_true has_voters 5
}

cluster_shrinks() {
  follow Shrink && until_true has_voters 4 &&
    as_reader "$(recipe Shrink | sed 's/muster-4/muster-3/g; s/replicas 4/replicas 3/')" && until_true has_voters 3 &&
    until_true may_evict muster-0
}

# Kubernetes deletes a claim once no pod has it, and the StatefulSet then makes an empty one.
lose_volumes() {
  kubectl delete --wait=false "${@/#/persistentvolumeclaim/data-}" && kubectl delete "${@/#/pod/}"
}

one_volume_is_lost() {
  lose_volumes muster-1 && until_true log_has muster-1 'asks to rejoin the cluster' && until_true are_ready muster-{0..2} &&
    until_true has_voters 3
}

# muster-2 stops first, so every later write needs muster-0. That survivor is then away while the two empty members meet.
empty_members_wait() {
  kubectl delete --wait=false persistentvolumeclaim/data-muster-{1,2} &&
    scale_to 2 && until_true nothing_is_lost && scale_to 1 && scale_to 0 &&
    kubectl patch statefulset muster --patch '{ "spec": { "replicas": 2, "ordinals": { "start": 1 } } }' &&
    until_true log_has muster-1 "$1" && until_true log_has muster-2 "$1" && until_true has_pods 2 --selector app=muster && are_ready &&
    kubectl patch statefulset muster --patch '{ "spec": { "replicas": 3, "ordinals": null } }' &&
    until_true log_has muster-0 'waits until it can reach a majority' && are_ready && none_has_crashed
}

two_volumes_are_lost() { empty_members_wait 'waits to rejoin' && follow 'Lost volumes' && until_true has_voters 3; }

save_backup() { ask_load mark && kubectl exec deployment/muster-backup -- muster snapshot save /backups/muster --keep 48; }

all_volumes_are_lost() {
  local pod
  kubectl delete --wait=false persistentvolumeclaims --selector app=muster && scale_to 0 && scale_to 3 || return 1
  for pod in muster-{0..2}; do until_true log_has $pod 'waits to rejoin' || return 1; done
  are_ready && none_has_crashed && ask_load rewind && follow 'Restore a backup' && follow 'Restore a backup' 2
}

# The reader has a damaged file.
bad_snapshot_deletes_nothing() {
  local pods
  pods=$(pod_ids --selector app=muster) && truncate --size -1 "$example/backup.snap" && ! follow 'Restore a backup' 2 &&
    [ "$(pod_ids --selector app=muster)" = "$pods" ]
}

# A step is refused until each member has loaded the one before, which `./admin` can only know by asking each.
cas_are_replaced() {
  admin init --replace-ca trust && as_reader ./apply && until_true admin init --replace-ca sign && as_reader ./apply &&
    until_true admin init --replace-ca finish && as_reader ./apply && until_true serves_its_folder && until_true has_voters 3
}

trial_starts() {
  kubectl delete namespace muster shop && cp examples/kubernetes/base/kustomization.yaml "$example/base" && follow 'A trial' &&
    start_load http://muster.trial.svc:2379 && until_true nothing_is_lost
}

survivor_has_more_than_backup() {
  local saved backed_up
  until_true follow 'Lost volumes' 2 && saved=$(as_reader 'muster snapshot show backup.snap /load' | wc -l) &&
    follow 'Restore a backup' && backed_up=$(as_reader 'muster snapshot show backup.snap /load' | wc -l) &&
    echo "$saved keys at the survivor, $backed_up in the backup" | tee -a "$work/reports" && ((saved > backed_up))
}

# Without the ConfigMap, only the rule for `--damaged-data=rejoin` keeps the two from founding a cluster.
trial_survives_lost_volumes() {
  save_backup && kubectl delete configmap muster-founded && empty_members_wait 'only once all initial members have answered' &&
    survivor_has_more_than_backup &&
    kubectl create configmap muster-founded --from-literal MUSTER_INITIAL_CLUSTER_STATE=existing && all_volumes_are_lost
}

trial_grows() {
  further_pods_wait 'muster member add' && scale_to 4 &&
    kubectl exec muster-0 -- muster member add --wait 1m muster-3 http://muster-3.muster-members.trial.svc:2380 &&
    until_true are_ready muster-{0..3}
}

last_release_starts() {
  kubectl create namespace old && use_namespace old &&
    git show "$LAST_RELEASE":examples/kubernetes/{muster,backup}.yaml | sed 's/^# A snapshot/---\n&/' | kubectl apply --filename - &&
    kubectl rollout status statefulset/muster --timeout 3m && start_load http://muster.old.svc:2379 && until_true nothing_is_lost
}

last_release_is_upgraded() {
  PAGE=docs/upgrade.md follow 'Kubernetes manifests of 1.3.0' && until_true kubectl exec muster-0 -- muster status &&
    [ "$(kubectl exec muster-0 -- muster member list | grep -c 'peerURLs=http://muster-.\.muster-members\.old\.svc:2380')" = 3 ]
}
