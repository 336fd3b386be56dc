# shellcheck shell=bash disable=SC2154
# Starts node.sh in namespaces and cgroups of its own, and removes them again. For run.sh, which has $work.
export CONTROLLERS='blkio cpu cpuacct cpuset devices freezer memory pids systemd'
node=$work/node
unshare_pid='' node_pid='' cgroups=()

# The rig changes no setting of the machine to get what it needs.
machine_allows_kubernetes() {
  local controller program
  for program in containerd coredns ctr etcd kube-apiserver kube-controller-manager kube-proxy kube-scheduler kubectl kubelet nft runc \
    /usr/lib/cni/bridge; do
    command -v $program >/dev/null || { echo "$program is missing"; return 1; }
  done
  for controller in $CONTROLLERS; do
    [ -w "$(own_cgroup "$controller")/tasks" ] || { echo "the rig needs root, and cgroup v1 with a mount of its own for $controller"; return 1; }
  done
  unshare --net --mount --pid --ipc --uts --cgroup --fork true || { echo 'this machine refuses new namespaces'; return 1; }
}

own_cgroup() { echo "/sys/fs/cgroup/$1$(awk -F: -v name="$1" '$2 == name || $2 == "name=" name { print $3 }' /proc/self/cgroup)"; }

# start_kubernetes IMAGES.tar
start_kubernetes() {
  local controller group
  # Below our own cgroups, whose limits then hold for the pods too.
  for controller in $CONTROLLERS; do
    group=$(own_cgroup "$controller")/muster-kubernetes-$$
    mkdir "$group" && cgroups+=("$group") || return 1
    [ "$controller" != cpuset ] || cp "$group"/../cpuset.{cpus,mems} "$group" || return 1
  done
  mkdir "$node"
  (
    for group in "${cgroups[@]}"; do echo $BASHPID >"$group/cgroup.procs" || exit; done
    exec setpriv --pdeathsig KILL unshare --net --mount --pid --ipc --uts --cgroup --mount-proc --kill-child \
      bash tests/kubernetes/node.sh "$node" "$1"
  ) >"$work/node.log" 2>&1 &
  unshare_pid=$!
  until [ -e "$node/ready" ]; do
    kill -0 $unshare_pid 2>/dev/null || { tail -n 20 "$work/node.log" "$node"/logs/*; return 1; }
    sleep 0.3
  done
  node_pid=$(pgrep --parent $unshare_pid)
}

# Runs a program on the node's network, where the API server is. The names of pods and Services do not resolve there, as on a laptop.
on_node() { KUBECONFIG=$node/user.kubeconfig KUBECACHEDIR=$work/cache nsenter --net --target "$node_pid" "$@"; }
kubectl() { on_node kubectl "$@"; }

stop_kubernetes() {
  # The kernel has ended all processes of a namespace by the time that its first one is gone.
  if [ -n "$unshare_pid" ]; then pkill -KILL --parent $unshare_pid; wait $unshare_pid; fi 2>/dev/null
  [ ${#cgroups[@]} = 0 ] || find "${cgroups[@]}" -depth -type d -delete
}
