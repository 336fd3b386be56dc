#!/usr/bin/env bash
# node.sh FOLDER IMAGES.tar: a real Kubernetes of one node. It is the first process of new namespaces, which rig.sh has made, and runs
# until it is killed. Everything in it ends with it. It writes FOLDER/ready once pods can be scheduled.
set -euo pipefail
folder=$1 images=$2
[ $$ = 1 ] || { echo "$0 remounts the root. Start it only through rig.sh" >&2; exit 2; }

NODE=10.244.0.1 PODS=10.244.0.0/16 SERVICES=10.96.0.0/16
VOLUMES=60
WAIT_SECONDS_MAX=180

# Of the machine's files, only FOLDER stays writable. Of its kernel settings, only those of this network namespace.
protect_machine() {
  local path controller
  mount --bind "$folder" "$folder"
  mount -o remount,bind,ro /
  mount -t sysfs -o ro sysfs /sys
  for path in /run /var/lib /var/log /sys/fs/cgroup; do mount -t tmpfs tmpfs $path; done
  for controller in $CONTROLLERS; do
    mkdir "/sys/fs/cgroup/$controller"
    mount -t cgroup -o "${controller/#systemd/none,name=systemd}" cgroup "/sys/fs/cgroup/$controller"
  done
  mount --bind /proc/sys/net /proc/sys/net
  mount --rbind /proc/sys /proc/sys
  mount -o remount,bind,ro /proc/sys
  # The kubelet would set these for the whole machine. It leaves them alone if it reads the values that it wants.
  pretend vm/overcommit_memory 1
  pretend vm/panic_on_oom 0
  pretend kernel/panic 10
  pretend kernel/panic_on_oops 1
  pretend kernel/keys/root_maxkeys 1000000
  pretend kernel/keys/root_maxbytes 25000000
  # Containers get their volumes by mount propagation. `unshare` has cut that off from the machine.
  mount --make-rshared /
}

pretend() { echo "$2" >"/run/${1##*/}" && mount --bind "/run/${1##*/}" "/proc/sys/$1"; }

# There is no default route, so no packet can leave.
make_network() {
  hostname node
  ip link set lo up
  # A bridge without an address of its own takes that of a port, and would change it as pods come and go.
  ip link add pods address 02:00:0a:f4:00:01 up type bridge
  ip address add $NODE/16 dev pods
  ip route add $SERVICES dev pods
  sysctl --quiet --write net.ipv4.ip_forward=1
}

start() { "$@" >"logs/$1" 2>&1 & }

wait_for() {
  local deadline=$((SECONDS + WAIT_SECONDS_MAX))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || { "$@"; exit 1; }
    sleep 0.3
  done
}

start_runtime() {
  cat >containerd.toml <<END
version = 2
root = "$folder/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]

[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/sandbox:1"
restrict_oom_score_adj = true

[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "$folder/cni"
END
  cat >cni/pods.conflist <<END
{
  "cniVersion": "1.0.0",
  "name": "pods",
  "plugins": [{
    "type": "bridge", "bridge": "pods", "hairpinMode": true,
    "ipam": { "type": "host-local", "subnet": "$PODS", "gateway": "$NODE", "routes": [{ "dst": "$SERVICES" }] }
  }]
}
END
  start containerd --config containerd.toml
  wait_for ctr version
  ctr --namespace k8s.io images import "$images"
}

start_control_plane() {
  local token
  token=$(openssl rand -hex 16)
  echo "$token,tester,tester,system:masters" >tokens.csv
  openssl genrsa -out service-accounts.key 2048
  start etcd --data-dir /run/etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379
  # The feature needs a newer etcd than Debian's.
  start kube-apiserver --etcd-servers http://127.0.0.1:2379 --feature-gates SizeBasedListCostEstimate=false \
    --advertise-address $NODE --cert-dir certificates --token-auth-file tokens.csv --service-cluster-ip-range $SERVICES \
    --service-account-issuer https://kubernetes.default.svc --kubelet-preferred-address-types InternalIP \
    --service-account-key-file service-accounts.key --service-account-signing-key-file service-accounts.key
  kubectl config set-cluster rig --server https://$NODE:6443 --certificate-authority certificates/apiserver.crt
  kubectl config set-credentials tester --token "$token"
  kubectl config set-context rig --cluster rig --user tester
  kubectl config use-context rig
  wait_for kubectl get --raw /readyz
  start kube-controller-manager --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false \
    --service-account-private-key-file service-accounts.key
  start kube-scheduler --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false
}

start_node() {
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  anonymous: { enabled: true }
  webhook: { enabled: false }
authorization: { mode: AlwaysAllow }
clusterDNS: [$NODE]
clusterDomain: cluster.local
resolvConf: ""
volumePluginDir: /run/volume-plugins
# It may not change the machine, and must not act on how full that is.
featureGates: { KubeletInUserNamespace: true }
oomScoreAdj: 0
failSwapOn: false
evictionHard: { memory.available: 100Mi }
imageGCHighThresholdPercent: 100
END
  # Old addresses are served for 30 s, as in many real clusters.
  cat >Corefile <<END
cluster.local {
  cache 30
  kubernetes {
    ttl 30
    kubeconfig $KUBECONFIG
  }
}
. {
  template ANY ANY {
    rcode NXDOMAIN
  }
}
END
  start kubelet --kubeconfig "$KUBECONFIG" --config kubelet.yaml --root-dir "$folder/kubelet" --node-ip $NODE
  start kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode nftables --cluster-cidr $PODS --conntrack-max-per-core 0 --oom-score-adj 0
  start coredns -conf Corefile
  wait_for kubectl wait --for condition=Ready node/node
}

# A volume is never bound twice, so each new claim gets an empty one.
add_volumes() {
  local number
  for number in $(seq $VOLUMES); do
    mkdir "volumes/$number"
    cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: volume-$number }
spec:
  accessModes: [ReadWriteOnce]
  capacity: { storage: 5Gi }
  local: { path: $folder/volumes/$number }
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{ key: kubernetes.io/hostname, operator: Exists }]
END
  done | kubectl create --filename -
}

protect_machine
make_network
cd "$folder"
mkdir cni logs tmp volumes
export KUBECONFIG=$folder/kubeconfig HOME=$folder TMPDIR=$folder/tmp
start_control_plane
start_runtime
start_node
add_volumes
# The tests change their namespace in this copy.
cp kubeconfig user.kubeconfig
touch ready
wait
