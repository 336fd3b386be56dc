# shellcheck shell=bash disable=SC2154
# Debian machines with a real systemd, on the network 10.0.0.0/24. The caller has $work, and network and mount namespaces of its own.
declare -A containers inits addresses

# eventually COMMAND…: shows what it said last if it never succeeds.
eventually() {
  local deadline=$((SECONDS + 120))
  until "$@" >"$work/attempt" 2>&1; do
    [ $SECONDS -lt $deadline ] || { echo "timed out: $*"; cat "$work/attempt"; return 1; }
    sleep 0.5
  done
}

make_network() {
  mount -t tmpfs tmpfs /run && ip link set lo up && ip link add switch type bridge && ip address add 10.0.0.100/24 dev switch && ip link set switch up
}

# on NAME COMMAND…: as ssh runs it.
on() { nsenter --all --target "${inits[$1]}" env --ignore-environment PATH=/usr/sbin:/usr/bin HOME=/root sh -c "${*:2}"; }

# For the manual's commands.
ssh() {
  local name
  [ "$1" != -t ] || shift
  for name in "${!addresses[@]}"; do
    if [ "root@${addresses[$name]}" = "$1" ]; then on "$name" "${@:2}"; return; fi
  done
  echo "no machine is $1" && return 1
}

# set_address NAME ADDRESS
set_address() { addresses[$1]=$2 && ip -n "$1" address flush dev eth0 && ip -n "$1" address add "$2/24" dev eth0; }

has_booted() { inits[$1]=$(pgrep --parent "${containers[$1]}" --exact systemd) && on "$1" systemctl is-active multi-user.target; }

# boot NAME ADDRESS: a copy of $work/debian.
boot() {
  cp -a "$work/debian" "$work/$1" && : >"$work/$1/etc/machine-id" && ip netns add "$1" &&
    ip link add "to-$1" type veth peer name eth0 netns "$1" && ip link set "to-$1" master switch up &&
    ip -n "$1" link set lo up && ip -n "$1" link set eth0 up && set_address "$1" "$2" || return 1
  (
    # Machines that share a cgroup would stop each other's services.
    for cgroup in $(cgroups_of "$1"); do mkdir -p "$cgroup" && echo 0 >"$cgroup/cgroup.procs" || exit 1; done
    exec systemd-nspawn --boot --directory "$work/$1" --network-namespace-path "/run/netns/$1" --register=no --keep-unit --link-journal=no
  ) >"$work/$1.log" 2>&1 &
  containers[$1]=$!
  eventually has_booted "$1" || { cat "$work/$1.log"; return 1; }
}

# Below our own. With cgroups v1, systemd has a hierarchy of its own, and uses that of v2 too if it is mounted.
cgroups_of() {
  local pair top
  for pair in : /unified: /systemd:name=systemd; do
    top=/sys/fs/cgroup${pair%:*}
    [ ! -e "$top/cgroup.procs" ] || echo "$top$(sed -n "s/^[0-9]*:${pair#*:}://p" /proc/$$/cgroup)/${work##*/}-$1"
  done
}

end_machines() {
  local name
  for name in "${!containers[@]}"; do
    kill -KILL "${inits[$name]:-${containers[$name]}}"
    wait "${containers[$name]}"
  done
  find /sys/fs/cgroup -depth -type d -path "*/${work##*/}-*" -delete
}
