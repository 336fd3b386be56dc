# shellcheck shell=bash disable=SC2154,SC2016
# Steps of story.sh in which the operator slips: a restore fails, an old copy of the admin folder is used, and that folder is lost.

# is_refused PATTERN COMMAND…: it fails, and says this.
is_refused() {
  if "${@:2}" >refusal 2>&1; then echo "not refused: ${*:2}" && cat refusal && return 1; fi
  grep -E "$1" refusal || { cat refusal && return 1; }
}

# has_logged NAME PATTERN: since forget_logs.
has_logged() { on "$1" "journalctl --unit musterd --since @$logs_since --output cat | grep -E '$2'"; }
forget_logs() { logs_since=$(date +%s.%6N); }

# All machines are new, and the snapshot's name is mistyped.
step_failed_restore() {
  local name mistyped
  muster snapshot save backup.snap
  new_machines
  for name in a b c; do cp backup.snap "$work/$name/root/"; done
  mistyped=$(recipe "$RESTORE" | sed s/backup.snap/bakcup.snap/)
  is_refused bakcup.snap paste_in "$mistyped"
  for name in a b c; do on $name 'systemctl is-active musterd && test ! -e /etc/musterd'; done

  # The operator runs the lines one by one, and overlooks the failures.
  forget_logs
  paste_in "$(sed 's/ &&$//' <<<"$mistyped")"
  for name in a b c; do eventually has_logged $name MUSTER_RESTORE_UNFINISHED; done
  # Even without what the restore has left, the folders found no cluster.
  on_all 'systemctl stop musterd && rm -r /var/lib/musterd/restoring'
  on_all 'systemctl reset-failed && systemctl start --no-block musterd'
  for name in a b c; do eventually has_logged $name MUSTER_JOIN_FAILED; done
  is_refused . muster --total-timeout 2s ls /

  manual "$RESTORE"
}

digest_of() { find "$1" -type f -exec sha256sum {} + | sort | sha256sum; }

all_warn() { expect 'members that refuse their folder' "$(muster status | grep -c 'this member keeps its present files')" 3; }

# In a directory of its own, as another administrator has it.
renew_from() (
  mkdir other && mv "$1" other/muster-cluster && cd other || exit 1
  before=$(digest_of muster-cluster)
  is_refused 'an old copy|has diverged' manual 'Renew the certificates' &&
    expect 'the old copy after the refusal' "$(digest_of muster-cluster)" "$before" && copy_folders
)

service_reads_everywhere() {
  local name
  for name in a b c; do
    muster --connection "$1" --no-sync --endpoints "https://${addresses[$name]}:2379" get --quorum /config/shop/1 || return 1
  done
}

step_old_copy() {
  local copy name
  manual 'Renew the certificates'
  cp -a muster-cluster old-copy
  step_replace_cas
  for copy in old-copy*; do
    forget_logs
    renew_from "$copy"
    rm -r other
    for name in a b c; do eventually has_logged $name MUSTER_FOLDER_REFUSED; done
    eventually all_warn
    service_reads_everywhere muster-cluster/admin/shop.json
    on $victim systemctl restart musterd
    eventually all_warn
    service_reads_everywhere muster-cluster/admin/shop.json
    copy_folders
    eventually muster status
  done
}

starts_of_members() { for name in a b c; do property $name musterd InvocationID; done; }

step_lost_folder() {
  local password=password-$RANDOM token starts
  starts=$(starts_of_members)
  token=$(muster whoami | sed -n 's/^token *\([0-9a-f]*\).*/\1/p')
  revoked=$(grep -o 'muster_[0-9a-f]*' "$MUSTER_CONNECTION")
  # The service has its own copy.
  cp muster-cluster/admin/shop.json shop.json
  rm -r muster-cluster

  manual 'The admin folder is lost' <<<"$password"$'\n'"$password"
  eventually muster --connection '' --endpoints "https://${addresses[a]}:2379" --cacert ca.pem --username "root:$password" user list
  manual 'The admin folder is lost' 2 <<<"$password"
  service_reads_everywhere shop.json

  cp shop.json muster-cluster/admin/
  muster init
  cp muster-cluster/admin/shop.json shop.json
  manual 'Replace the CAs' 2
  muster token list root | grep "$token"
  muster token revoke "$token"
  service_reads_everywhere shop.json
  expect 'starts of the members' "$(starts_of_members)" "$starts"
}
