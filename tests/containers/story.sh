#!/usr/bin/env bash
# story.sh PACKAGE [PACKAGE_OF_LAST_RELEASE]: three machines with a real systemd live through the commands of docs/init.md and docs/backup.md.
#
# The gate plays the first day, a service, the other units and a restore. TEST_SIZE=full needs both packages.
# It adds an upgrade and an operator's slips, and then plays all steps twice, in an order that TEST_SEED decides.
# Needs root, debootstrap, systemd-nspawn, nginx, Traefik, npm and the repository's history. Leaves nothing behind.
set -uo pipefail
tests=$(dirname "$(readlink -f "$0")")
if [ -z "${STORY_FOLDER:-}" ]; then
  STORY_FOLDER=$(mktemp -d /tmp/muster-story.XXXXXX) && export STORY_FOLDER
  # Debian and the last release are fetched first: the story has no way out of its own network.
  # shellcheck disable=SC2016
  unshare --mount bash -c 'mount -t tmpfs -o mode=755 tmpfs "$STORY_FOLDER" &&
    debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus bookworm "$STORY_FOLDER/debian" >/dev/null &&
    . "$0/last-release.sh" && fetch_last_release "$STORY_FOLDER/last-release" &&
    exec unshare --net bash "$@"' "$tests" "$0" "$@"
  status=$?
  rmdir "$STORY_FOLDER"
  exit $status
fi

work=$STORY_FOLDER docs=$tests/../../docs
# shellcheck source=tests/containers/machines.sh
. "$tests/machines.sh"
# shellcheck source=tests/containers/service-step.sh
. "$tests/service-step.sh"
# shellcheck source=tests/containers/slip-steps.sh
. "$tests/slip-steps.sh"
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
RESTORE='With folders of `muster init`'
names=(a b c) written=0 victim=c revoked=

# recipe HEADING [NUMBER]: prints that block under it, with $victim in the place of the page's member c.
recipe() {
  awk -v heading="$1" -v number="${2:-1}" '
    /^#+ / { here = substr($0, index($0, " ") + 1) == heading }
    /^```/ { inside = here && $0 == "```sh" && ++count == number; next }
    inside' "$docs/init.md" "$docs/backup.md" | sed -E "s/\bc\b/$victim/g; s/10\.0\.0\.3\b/${addresses[$victim]}/g; s/10\.0\.0\.1\b/${addresses[a]}/g"
}

# paste_in COMMANDS: as into the reader's shell, which has neither `set -e` nor pipefail.
paste_in() {
  local - name
  [ -n "$1" ] || { echo 'the manual has no such recipe' && exit 1; }
  MEMBERS=$(for name in "${names[@]}"; do echo "$name=${addresses[$name]}"; done)
  set +e +o pipefail
  eval "$1"
}

# manual HEADING [NUMBER]
manual() { paste_in "$(recipe "$@")"; }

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
new_machine() { on "$1" "dpkg --purge musterd && dpkg --install /root/${package:-new}.deb && muster healthcheck"; }

new_machines() {
  local name installing=()
  for name in a b c; do new_machine $name & installing+=($!); done
  for name in "${installing[@]}"; do wait "$name"; done
}

lose_data() { on "$1" 'systemctl stop musterd && find /var/lib/musterd -mindepth 1 -delete'; }

refuses_to_start() { on "$1" '! systemctl start musterd && systemctl stop musterd'; }

first_day() {
  local victim=c
  manual 'With the Debian package'
  "$@" manual 'The first day'
  # With the folder as it was first written.
  eventually on a test -s /etc/musterd/founded
  eventually muster status
  muster service add shop --out muster-cluster/admin/shop.json
}

step_first_day() {
  new_machines
  first_day
}

with_last_release() { PATH=$work/last-release/path:$PATH "$@"; }

# The story begins again, with folders from the last release. At full size the members are of that release too.
step_older_first_day() {
  rm -r muster-cluster
  written=0
  package=old new_machines
  first_day with_last_release
  test ! -e muster-cluster/a/generation.json
  cp -a muster-cluster old-copy-of-last-release
}

step_rotate() {
  revoked=$(grep -o 'muster_[0-9a-f]*' "$MUSTER_CONNECTION")
  manual "Replace root's token"
  manual 'Renew the certificates'
  chown nobody:nogroup muster-cluster/admin/shop.json && chmod 640 muster-cluster/admin/shop.json
  muster token add shop --out muster-cluster/admin/shop.json
  expect "the service's file" "$(stat --format '%U %G %a' muster-cluster/admin/shop.json)" 'nobody nogroup 640'
}

# One machine is new, one has lost its data, one has kept them, and root's token is newer than the backup.
step_restore() {
  local name others
  muster snapshot save backup.snap
  revoked=$(grep -o 'muster_[0-9a-f]*' "$MUSTER_CONNECTION")
  manual "Replace root's token"
  for name in a b c; do on $name systemctl stop musterd; cp backup.snap "$work/$name/root/"; done
  read -ra others <<<"${names[*]/$victim/}"
  new_machine $victim
  lose_data "${others[0]}"
  refuses_to_start "${others[0]}"
  manual "$RESTORE" >restored.txt
  on "${others[1]}" 'ls -d /var/lib/musterd/.old-*/db && rm -r /var/lib/musterd/.old-*'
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

step_replace_cas() {
  manual 'Replace the CAs'
  manual 'Replace the CAs' 2
}

step_lose_disk() {
  lose_data $victim
  rm -r "muster-cluster/$victim"
  refuses_to_start $victim
  is_reported
  manual 'A member has lost its disk'
}

# The package restarts its service.
install_everywhere() { for name in a b c; do on $name "dpkg --force-confold --install /root/$1.deb && systemctl is-active musterd"; done; }

# It follows step_older_first_day, because fenced writes end the way back. The last release has to run from today's folders.
step_upgrade() {
  on a 'echo MUSTER_ALLOW_DOWNGRADE=true >>/etc/default/musterd'
  install_everywhere new
  all_is_well
  manual 'Renew the certificates'
  install_everywhere old
  all_is_well
  on a sed -i /ALLOW_DOWNGRADE/d /etc/default/musterd
  install_everywhere new
  eventually on a 'journalctl --unit musterd | grep "the features of release .* are enabled" | grep -v "release 1\."'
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
mkdir "$work/last-release/path"
printf '#!/bin/sh\nexec %s %s "$@"\n' "$work/tool/usr/lib/musterd/lib/node" "$work/last-release/bin/muster.ts" >"$work/last-release/path/muster"
chmod +x "$work/last-release/path/muster"
export PATH=$work/tool/usr/bin:$PATH XDG_CACHE_HOME=$work/cache
cd "$work"
make_network
boot a 10.0.0.1
boot b 10.0.0.2
boot c 10.0.0.3

play first_day
story=(service units restore)
[ "${TEST_SIZE:-}" != full ] || story=(older_first_day upgrade service units failed_restore old_copy lost_folder restore)
for step in "${story[@]}"; do play "$step"; done
steps=()
[ "${TEST_SIZE:-}" != full ] || steps=({restore,rotate,shrink_and_grow,move,replace_cas,lose_disk,failed_restore,old_copy,lost_folder}{,})
while [ ${#steps[@]} -gt 0 ]; do
  pick=$((RANDOM % ${#steps[@]}))
  play "${steps[pick]}"
  steps=("${steps[@]:0:pick}" "${steps[@]:pick+1}")
done

doing='removing the package'
on a 'systemctl stop musterd && [ "$(systemctl show --value --property Result musterd)" = success ]'
on b 'dpkg --remove musterd && ! systemctl is-active musterd && [ -d /var/lib/musterd/db ]'
on b 'test -s /etc/musterd/peer.pem && dpkg --purge musterd && test ! -e /etc/musterd && test ! -e /var/lib/musterd'
on b test -s /etc/muster/discovery.json
# systemd keeps the files of its dynamic users where only root can reach them.
expect 'files without an owner' "$(on b 'find / -xdev -path /var/lib/private -prune -o \( -nouser -o -nogroup \) -print' 2>&1)" ''
