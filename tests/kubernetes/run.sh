#!/usr/bin/env bash
# examples/kubernetes on a real Kubernetes of one node, by the commands of its README and under steady writes. Leaves nothing behind.
#
# It needs what tests/containers/run.sh needs, and what rig.sh checks first. Ends with the line `N passed, N failed`.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1

. tests/containers/docker.sh
. tests/containers/last-release.sh
. tests/kubernetes/rig.sh
. tests/kubernetes/images.sh
. tests/kubernetes/probes.sh
. tests/kubernetes/scenarios.sh
trap 'stop_kubernetes; finish' EXIT

# step NAME COMMAND…: a check that the later ones build on.
step() {
  check "$@"
  [ "$failed" = 0 ] && return
  [ -z "$node_pid" ] || show_pods
  exit 1
}

step 'this machine allows a Kubernetes in namespaces' machine_allows_kubernetes
step 'a Docker daemon of our own starts' start_builder
step 'the images are built' make_images "$work/images.tar"
step 'Kubernetes starts' start_kubernetes "$work/images.tar"

step 'three members start with TLS and logins' secure_cluster_starts
step 'a client without a token is refused' guests_are_refused
step "no Secret has a CA's key or root's token" admin_folder_stays_outside
step "the Service's variables neither reach a program as its port, nor cause warnings" service_variables_do_no_harm
step 'a second cluster in another namespace stays apart' without_failures secure_twin_stays_apart
step 'an application under muster run and one with sidecars find each other' applications_start
step 'new settings and new pods of theirs fail no call' while_called applications_change
step 'a rolling restart fails no request' without_failures while_called restarts_all follow 'Restart and upgrade'
step 'nor does an upgrade' without_failures upgrade_replaces_the_image
step 'certificates are renewed without a restart' without_failures certificates_are_renewed
step 'pods beyond the members wait, and go again' without_failures scaling_alone_is_harmless
step 'the cluster grows to five' without_failures cluster_grows
step 'with five voters in three pods, an eviction is refused' without_failures budget_protects_five_voters
step 'the cluster shrinks to three' without_failures cluster_shrinks
step 'a member that lost its volume rejoins' without_failures one_volume_is_lost
step 'two empty members found no cluster, and the survivor continues' without_losses two_volumes_are_lost
step 'a backup is saved' save_backup
step 'three empty members found no cluster, and a backup is restored' without_losses all_volumes_are_lost
step 'a restore from a damaged file deletes nothing' without_failures bad_snapshot_deletes_nothing
step 'the applications follow the restored cluster' while_called colour_reaches_web green
step 'the CAs are replaced' cas_are_replaced

step 'the base starts by itself' trial_starts
step 'it founds no cluster after losing two volumes or all, and is restored' without_losses trial_survives_lost_volumes
step 'its further pods wait until they are added' without_failures trial_grows
step 'the manifests and the members of the last release start in another namespace' last_release_starts
step 'they are upgraded to the base' without_losses last_release_is_upgraded
step "a client in the old cluster's namespace reaches only the trial's members through the trial's Service" \
  only_reaches trial 4 '--endpoints http://muster.trial.svc:2379'
cat "$work/reports"
