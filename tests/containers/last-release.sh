# shellcheck shell=bash
# The last release, from this repository's history, as tests/support/release.ts provides it to the other tests.
history=$(dirname "${BASH_SOURCE[0]}")/../..
LAST_RELEASE=$(sed -n "s/^const LAST_RELEASE = '\(.*\)'$/\1/p" "$history/tests/support/release.ts")

# fetch_last_release FOLDER: its sources, with the dependencies from its lock file.
fetch_last_release() {
  mkdir "$1" && git -C "$history" archive "$LAST_RELEASE" bin src package.json package-lock.json | tar -C "$1" -xf - &&
    (cd "$1" && npm ci --omit=dev --ignore-scripts --prefer-offline --no-audit --loglevel=error >/dev/null)
}
