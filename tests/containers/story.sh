#!/usr/bin/env bash
# story.sh PACKAGE [PACKAGE_OF_LAST_RELEASE]: three machines with a real systemd live through the commands of docs/init.md.
#
# The gate plays the first day, a service, the other units and a restore. With TEST_SIZE=full all steps follow, twice, in an order that TEST_SEED decides.
# Needs root, debootstrap, systemd-nspawn, nginx and Traefik. Leaves nothing behind.
set -uo pipefail
tests=$(dirname "$(readlink -f "$0")")
if [ -z "${STORY_FOLDER:-}" ]; then
  STORY_FOLDER=$(mktemp -d /tmp/muster-story.XXXXXX) && export STORY_FOLDER
  # Debian is fetched first: the story has no way out of its own network.
  # shellcheck disable=SC2016
  unshare --mount bash -c 'mount -t tmpfs -o mode=755 tmpfs "$STORY_FOLDER" &&
    debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus bookworm "$STORY_FOLDER/debian" >/dev/null &&
    exec unshare --net bash "$@"' story "$0" "$@"
  status=$?
  rmdir "$STORY_FOLDER"
  exit $status
fi

work=$STORY_FOLDER page=$tests/../../docs/init.md
# shellcheck source=tests/containers/machines.sh
. "$tests/machines.sh"
# shellcheck source=tests/containers/service-step.sh
. "$tests/service-step.sh"
finish() {
  local status=$? name
  set +e
  [ $status = 0 ] || for name in "${!inits[@]}"; do on "$name" journalctl --unit 'muster*' --lines 24 --output cat | sed "s/^/$name: /"; done
  rm -f "$work/loading"
  end_helpers
  end_machines
  [ $status = 0 ] || echo "the story failed at: ${doing:-its beginning} (TEST_SEED=${TEST_SEED:-1})"
  exit $status
}
trap finish EXIT
trap 'exit 1' INT TERM
set -e
RANDOM=${TEST_SEED:-1}
names=(a b c) written=0 victim=c revoked=

# manual HEADING: runs the commands under it, with $victim in the place of the page's member c.
manual() {
  local commands name
  commands=$(awk -v heading="$1" '/^#+ / { here = substr($0, index($0, " ") + 1) == heading } /^```/ { inside = $0 == "```sh"; next } here && inside' "$page")
  [ -n "$commands" ]
  MEMBERS=$(for name in "${names[@]}"; do echo "$name=${addresses[$name]}"; done)
  eval "$(sed -E "s/\bc\b/$victim/g; s/10\.0\.0\.3\b/${addresses[$victim]}/g" <<<"$commands")"
}

# answer NAME PATH [CURL_OPTION…]: the status.
answer() { curl --silent --noproxy '*' --max-time 20 --output /dev/null --write-out '%{http_code}' --cacert muster-cluster/admin/ca.pem "https://${addresses[$1]}:2379$2" "${@:3}"; }

expect() { [ "$2" = "$3" ] || { echo "$1: expected $3, got $2"; return 1; }; }

lists_members() {
  local name list
  list=$(muster member list) && expect members "$(wc -l <<<"$list")" ${#names[@]} || return 1
  for name in "${names[@]}"; do grep "name=$name peerURLs=https://${addresses[$name]}:2380 " <<<"$list" || return 1; done
}

# There is one cluster, all data are there, guests have nothing, and the status is true.
all_is_well() {
  local name granted=0
  eventually muster status
  eventually lists_members
  written=$((written + 1))
  for name in "${names[@]}"; do
    local at=(--no-sync --endpoints "https://${addresses[$name]}:2379" --timeout 20s --total-timeout 20s)
    eventually on "$name" systemctl is-active musterd
    if muster "${at[@]}" mk "/config/shop/$written" "$name" >/dev/null 2>&1; then granted=$((granted + 1)); fi
    expect "keys at $name" "$(muster "${at[@]}" ls --quorum /config/shop | wc -l)" $written
    expect "a guest at $name" "$(answer "$name" /v2/keys/config/shop/1) $(answer "$name" /v2/keys/x -X PUT) $(answer "$name" /metrics)" '401 401 401'
    [ -z "$revoked" ] || expect "a revoked token at $name" "$(answer "$name" /v2/keys/ --oauth2-bearer "$revoked")" 401
  done
  expect 'members that granted one lock' $granted 1
  expect "the service's setting" "$(muster --connection muster-cluster/admin/shop.json get /config/shop/1)" a
}

is_reported() { if muster status; then echo 'the status hides a member that is down' && return 1; fi; }

# Without data and settings, and with the package's lone member running.
new_machine() { on "$1" 'dpkg --purge musterd && dpkg --install /root/new.deb && muster healthcheck'; }

lose_data() { on "$1" 'systemctl stop musterd && find /var/lib/musterd -mindepth 1 -delete'; }

refuses_to_start() { on "$1" '! systemctl start musterd && systemctl stop musterd'; }

step_first_day() {
  for name in a b c; do new_machine $name; done
  manual 'With the Debian package'
  manual 'The first day'
  eventually muster status
  muster service add shop --out muster-cluster/admin/shop.json
  # With the folder as it was first written.
  on a test -s /etc/musterd/founded
}

step_rotate() {
  revoked=$(grep -o 'muster_[0-9a-f]*' "$MUSTER_CONNECTION")
  manual "Replace root's token"
  manual 'Renew the certificates'
  chown nobody:nogroup muster-cluster/admin/shop.json && chmod 640 muster-cluster/admin/shop.json
  muster token add shop --out muster-cluster/admin/shop.json
  expect "the service's file" "$(stat --format '%U %G %a' muster-cluster/admin/shop.json)" 'nobody nogroup 640'
}

# One machine is new, the others have lost their data, and root's token is newer than the backup.
step_restore() {
  muster snapshot save backup.snap
  revoked=$(grep -o 'muster_[0-9a-f]*' "$MUSTER_CONNECTION")
  manual "Replace root's token"
  for name in a b c; do lose_data $name; cp backup.snap "$work/$name/root/"; done
  for name in a b c; do if [ $name = $victim ]; then new_machine $name; else refuses_to_start $name; fi; done
  manual 'Restore a backup' >restored.txt
  grep "$old  root" restored.txt
  eventually muster status
  muster token revoke "$old"
}

peer_port_takes() { curl --fail --silent --noproxy '*' --insecure --cert "$1" "https://${addresses[${names[0]}]}:2380/members"; }
peer_port_refuses() { ! peer_port_takes "$1"; }

step_shrink_and_grow() {
  read -ra names <<<"${names[*]/$victim/}"
  manual 'Remove a member'
  all_is_well
  names+=("$victim")
  new_machine $victim
  manual 'Add a member'
  eventually peer_port_refuses "muster-cluster/$victim.removed/peer.pem"
  peer_port_takes "muster-cluster/$victim/peer.pem"
  rm -r "muster-cluster/$victim.removed"
}

step_move() {
  local from=${addresses[$victim]}
  set_address $victim "10.0.0.$((${from##*.} + 10))"
  is_reported
  sed -i "s/host: $from$/host: ${addresses[$victim]}/" muster-cluster/admin/cluster.yaml
  manual 'Move a member'
}

step_replace_cas() { manual 'Replace the CAs'; }

step_lose_disk() {
  lose_data $victim
  rm -r "muster-cluster/$victim"
  refuses_to_start $victim
  is_reported
  manual 'A member has lost its disk'
}

# The package restarts its service. Back to the last release first, which has to run from today's folders.
step_upgrade() {
  for name in a b c; do on $name 'dpkg --force-confold --install /root/old.deb && systemctl is-active musterd'; done
  all_is_well
  for name in a b c; do on $name 'dpkg --force-confold --install /root/new.deb && systemctl is-active musterd'; done
}

play() {
  doing="$1, member $victim"
  echo "=== $doing (after $SECONDS s)"
  "step_$1"
  all_is_well
  victim=${names[RANDOM % 3]}
}

cp "$1" "$work/debian/root/new.deb"
[ $# = 1 ] || cp "$2" "$work/debian/root/old.deb"
dpkg-deb --extract "$1" "$work/tool"
export PATH=$work/tool/usr/bin:$PATH XDG_CACHE_HOME=$work/cache
cd "$work"
make_network
boot a 10.0.0.1
boot b 10.0.0.2
boot c 10.0.0.3

play first_day
play service
play units
steps=(restore)
[ "${TEST_SIZE:-}" != full ] || steps=({restore,rotate,shrink_and_grow,move,replace_cas,lose_disk,upgrade}{,})
while [ ${#steps[@]} -gt 0 ]; do
  pick=$((RANDOM % ${#steps[@]}))
  play "${steps[pick]}"
  steps=("${steps[@]:0:pick}" "${steps[@]:pick+1}")
done

doing='removing the package'
on a 'systemctl stop musterd && [ "$(systemctl show --value --property Result musterd)" = success ]'
on b 'dpkg --remove musterd && ! systemctl is-active musterd && [ -d /var/lib/musterd/db ]'
on b 'test -s /etc/musterd/peer.pem && dpkg --purge musterd && test ! -e /etc/musterd && test ! -e /var/lib/musterd'
on b 'test -s /etc/muster/discovery.json && orphans=$(find / -xdev -nouser -o -nogroup) && echo "$orphans" && test -z "$orphans"'
