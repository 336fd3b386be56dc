# shellcheck shell=bash
# What .ci/run and .ci/soak share: the set-up, and running and counting stages. A stage is a function named stage_NAME.
set -uo pipefail
exec </dev/null
export CI=true DEBIAN_FRONTEND=noninteractive NO_COLOR=1
# The same packages are installed many times over.
export npm_config_audit=false npm_config_fund=false npm_config_prefer_offline=true
# The checkout may belong to another user.
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0='*'
umask 022
. .ci/programs.sh

# fail TEXT: counts one failure, and keeps its line for the end. Counts are in files, because steps may run side by side.
fail() {
  echo "FAIL $1" | tee -a "$reports/failures"
  echo 0 1 >>"$reports/counts"
}

finish() {
  local stages
  stages=$(jobs -p | paste -sd,)
  pkill --parent "$$${stages:+,$stages}"
  local passed failed
  read -r passed failed < <(awk '{ passed += $1; failed += $2 } END { print passed + 0, failed + 0 }' "$reports/counts")
  # The log has thousands of lines, and a CI service may keep only its end.
  printf '\n=== how long each stage took\n%s\n%5d s  in all\n' "$(awk '{ printf "%5d s  %s (%d CPU-seconds)\n", $1, $4, $2 + $3 }' "$reports/times")" $SECONDS
  [ "$failed" = 0 ] || printf '\n=== what failed, with TEST_SEED=%s\n%s\n' "$TEST_SEED" "$(cat "$reports/failures")"
  umount --lazy "$reports"
  rm -rf "$reports"
  printf '\n%d passed, %d failed\n' "$passed" "$failed"
  # Said outright: a bare exit in a trap gives the status from before it.
  [ "$failed" = 0 ] && [ "$passed" -gt 0 ] && exit 0
  exit 1
}

# The limit only ends a step that hangs.
# `timeout` has its own process group, which a signal to ours does not reach. So it gets SIGTERM when its parent ends.
limited() { setpriv --pdeathsig TERM timeout --kill-after 60 "$STEP_SECONDS_MAX" "$@"; }

# step NAME COMMAND…: counts as one test.
step() { own_step "$1" limited "${@:2}"; }

# The same for a function of these scripts, which has to limit its time itself.
own_step() {
  local log=$reports/$BASHPID.log
  if "${@:2}" 2>&1 | tee "$log"; then
    echo "ok   $1"
    echo 1 0 >>"$reports/counts"
  else
    fail "$1"
    tail -n 12 "$log" | cut -c 1-200 >>"$reports/failures"
  fi
}

# counted COMMAND…: a command that ends in vitest. Everything is installed here, so a skipped test has failed.
# $report names the file for its results, if it runs as another user.
counted() {
  local report=${report:-$reports/$BASHPID.results} status ok bad
  rm -f "$report"
  limited "$@" --reporter=./tests/support/{cost,gate}-reporter.ts --reporter=default "--outputFile=$report"
  status=$?
  { read -r ok bad && cat >>"$reports/failures"; } <"$report"
  echo "${ok:-0} ${bad:-0}" >>"$reports/counts"
  # An error outside any test, or a run that did not end.
  if [ "${bad:-0}" = 0 ] && [[ $status != 0 || ${ok:-0} = 0 ]]; then fail "$* (status $status)"; fi
}

vitest() { counted npx --no -- vitest run "$@"; }

# script FILE: tests in a shell script, which ends with their count.
script() {
  local log=$reports/$BASHPID.log status
  limited bash "$1" | tee "$log"
  status=$?
  if [[ $(tail -1 "$log") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]] && [[ $status = 0 || ${BASH_REMATCH[2]} != 0 ]]; then
    echo "${BASH_REMATCH[1]} ${BASH_REMATCH[2]}" >>"$reports/counts"
    grep -A 50 '^FAIL' "$log" | grep -v '^ok\|^[0-9]* passed' | cut -c 1-200 >>"$reports/failures"
  else
    fail "$1 (status $status)"
  fi
}

stage_programs() {
  step 'the programs from conda-forge are installed' bash -c 'install_from_forge "$0"' "$reports/forge" &
  step "Debian's programs are installed" bash -c 'install_packages && programs_present'
  wait
}

# All but those of `npm run check`.
test_files() { find tests -name '*.test.ts' ! -path 'tests/tidy/*'; }

# process_tests FILE…: runs those of the files that start real processes.
process_tests() {
  PATH=$reports/forge/bin:$PATH vitest --project gate "$@"
  step 'the main uses work without /proc' unshare --mount sh -c 'mount -t tmpfs none /proc && exec npx --no -- vitest run --project quick tests/e2e/main-uses'
}

# Most of this installs and packs, which takes one core. So two steps run at a time.
stage_artifacts() {
  local -x MUSTER_BASE_TREE=$reports/debian PATH=$PATH:$reports/forge/bin
  step 'a bare Debian is made' debootstrap --variant=minbase --include=libatomic1,ca-certificates bookworm "$MUSTER_BASE_TREE" >/dev/null &
  NEW_MACHINE=yes vitest tests/e2e/manual/readme.test.ts
  wait
  script tests/containers/install.sh &
  script tests/containers/run.sh
  wait
}

# Call it in a subshell, so that only its own children count as its CPU time.
run_stage() {
  local TIMEFORMAT="%0R %0U %0S $1"
  { time "stage_$1" 2>&3; } 3>&2 2>>"$reports/times"
  touch "$reports/ended-$1"
}

# run_stages [NAME…]: those, or all of $STAGES. Stages that are joined by + run side by side.
run_stages() {
  local name group
  for name in ${*//+/ }; do
    [[ " ${STAGES//+/ } " = *" $name "* ]] || { echo "usage: $0 [STAGE…], where the stages are: $STAGES" >&2; exit 2; }
  done
  for group in "$@"; do
    [[ +$group+ != *+artifacts+* || $group =~ ^(artifacts|simulator\+artifacts|artifacts\+simulator)$ ]] && continue
    echo "artifacts rebuilds dist/, from which other stages start members. Join it only with simulator, or run: $0 ${group//+/ }" >&2
    exit 2
  done
  reports=$(mktemp -d /tmp/muster-ci.XXXXXX)
  # In memory: it will hold a whole Debian, which a slow disk takes minutes to write and delete.
  mount -t tmpfs -o mode=700 tmpfs "$reports"
  touch "$reports"/{counts,times,failures}
  trap finish EXIT
  trap 'fail interrupted; exit 1' INT TERM
  for group in programs ${*:-$STAGES}; do
    printf '\n=== %s (after %d s, TEST_SEED=%s)\n' "$group" $SECONDS "$TEST_SEED"
    # `npm test` has to show that it sets itself up.
    [[ $group =~ ^(programs|test)$ ]] || npm run -s setup
    for name in ${group//+/ }; do run_stage "$name" & done
    wait
    for name in ${group//+/ }; do [ -e "$reports/ended-$name" ] || fail "the stage $name broke off"; done
  done
}
