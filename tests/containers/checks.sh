# shellcheck shell=bash disable=SC2154
# Counting tests, for run.sh and install.sh. They have the folder $work.
passed=0 failed=0

# check NAME COMMAND…: one test. Shows what the command said when it fails.
check() {
  local name=$1 began=$SECONDS
  shift
  # Not in a subshell: a test may leave variables for the next ones.
  if "$@" >"$work/said" 2>&1; then
    passed=$((passed + 1))
    echo "ok   $name ($((SECONDS - began)) s)"
  else
    failed=$((failed + 1))
    echo "FAIL $name ($((SECONDS - began)) s)"
    tail -50 "$work/said" | sed 's/^/     /'
  fi
}

is_full() { [ "${TEST_SIZE:-}" = full ]; }

# The same, for a test that only .ci/soak runs.
check_in_soak() { ! is_full || check "$@"; }

# Removes $work with all that is mounted in it, and prints the count.
end_checks() {
  cd / && umount --lazy "$work"
  rm -rf --one-file-system "$work"
  echo "$passed passed, $failed failed"
  # Said outright: a bare exit in a trap gives the status from before it.
  [ "$failed" = 0 ] && [ "$passed" -gt 0 ] && exit 0
  exit 1
}
trap 'failed=$((failed + 1)); exit 1' INT TERM
