# shellcheck shell=bash disable=SC2154
# The stage `test`: the README's commands on a developer's machine, where little is as a CI service has it. It has a network of its own, so
# port 2379 is free.

DESKTOP_LOCALE=tr_TR.UTF-8

# A copy of the working tree in the home of a plain user, as a clone under umask 077 leaves it.
make_desktop() {
  local setting
  mkdir -p "$clone" "$desktop"/{locales,'Temporary Files'} &&
    git ls-files -z --cached --others --exclude-standard | tar --null --files-from - --ignore-failed-read -c | tar -C "$clone" -x &&
    localedef -i "${DESKTOP_LOCALE%.*}" -f UTF-8 "$desktop/locales/$DESKTOP_LOCALE" || return 1
  # Node.js, npm and their CAs may be in root's home, where the user cannot read them.
  install -D "$(node -p process.execPath)" "$desktop/bin/node" &&
    cp -rL "$(dirname "$(realpath "$(command -v npm)")")/.." "$desktop/npm" && ln -s ../npm/bin/npm-cli.js "$desktop/bin/npm" &&
    cp "${NODE_EXTRA_CA_CERTS:-/etc/ssl/certs/ca-certificates.crt}" "$desktop/ca.pem" || return 1
  for setting in registry cafile https-proxy; do echo "$setting=$(npm config get $setting)"; done >"$desktop/.npmrc"
  echo '{ "endpoints": ["http://127.0.0.1:2379"] }' >"$desktop/connection.json"
  chown -R nobody: "$desktop" && chmod -R go= "$desktop" && ip netns add "$network" && ip -netns "$network" link set lo up
}

# Everything in that network is ours.
remove_desktop() {
  ip netns pids "$network" | xargs --no-run-if-empty kill -KILL
  ip netns delete "$network"
  rm -rf "$desktop"
}

# until_ready PID LOG COUNT: so many members serve.
until_ready() {
  local deadline=$((SECONDS + 120))
  until [ "$(grep -sc 'musterd is ready' "$2")" = "$3" ]; do
    kill -0 "$1" && [ $SECONDS -lt $deadline ] || { cat "$2"; return 1; }
    sleep 0.2
  done
}

# walkthrough RUNNER…: the README's curl lines for one member print the answers that it shows.
walkthrough() {
  local page masks='s/"expiration":"[^"]*","ttl":[0-9]+/TTL/'
  page=$(sed '/^## Run three members/q' README.md) && grep -q '^{"' <<<"$page" &&
    diff <(timeout 60 "$@" no_proxy=127.0.0.1 bash -ec "$(grep '^curl' <<<"$page")" 2>/dev/null | sed -E "$masks") <(grep '^{"' <<<"$page" | sed -E "$masks")
}

# What the member has done for clients. Expiry needs none.
served_so_far() { ip netns exec "$network" curl -sSf --noproxy '*' http://127.0.0.1:2379/v2/stats/store | sed -E 's/"expireCount":[0-9]+//'; }
has_served_nobody_since() { [ -n "$1" ] && diff <(echo "$1") - <<<"$(served_so_far)"; }

stage_test() {
  desktop=$(mktemp -d /tmp/muster-desktop.XXXXXX)
  clone="$desktop/My Projects/müster" network=${desktop##*/}
  trap remove_desktop EXIT
  local user=(
    setpriv --reuid nobody --regid nogroup --clear-groups sh -c 'umask 077 && ulimit -n 4096 && cd "$0" && exec "$@"' "$clone"
    env -i "HOME=$desktop" "PATH=$desktop/bin:/usr/local/bin:/usr/bin:/bin" "TMPDIR=$desktop/Temporary Files" NO_COLOR=1
    TZ=Pacific/Chatham "LOCPATH=$desktop/locales" "LC_ALL=$DESKTOP_LOCALE" $(env | grep '^TEST_')
    "MUSTER_CONNECTION=$desktop/connection.json" MUSTER_ENDPOINTS=http://127.0.0.1:2379 ETCDCTL_API=3
  )
  local online=("${user[@]}" "NODE_EXTRA_CA_CERTS=$desktop/ca.pem" $(env | grep -iE '^(https?|no)_proxy='))
  local offline=(ip netns exec "$network" "${user[@]}" {http_proxy,https_proxy,all_proxy,HTTP_PROXY,HTTPS_PROXY}=http://127.0.0.1:3128)
  local member served

  own_step 'a plain user has a fresh clone' make_desktop
  # Only the set-up needs the registry, so it comes first, with a single file of tests.
  step '`npm test` sets it up' "${online[@]}" npm test -- tests/raft/types.test.ts
  "${offline[@]}" npm start >"$reports/member" 2>&1 &
  member=$!
  own_step '`npm start` runs a member on 2379' until_ready $member "$reports/member" 1
  own_step "the README's curl lines work" walkthrough "${offline[@]}"

  served=$(served_so_far)
  report=$desktop/results counted "${offline[@]}" npm test --
  # The simulator has a stage of its own.
  report=$desktop/results counted "${offline[@]}" npm exec --no -- vitest run --project integration --exclude 'tests/sim/**'
  own_step 'the tests have left that member alone' has_served_nobody_since "$served"
  kill $member && wait $member

  "${offline[@]}" npm run cluster >"$reports/cluster" 2>&1 &
  own_step '`npm run cluster` runs three members' until_ready $! "$reports/cluster" 3
  step 'what one of them stores, another has' "${offline[@]}" no_proxy=127.0.0.1 sh -ec '
    curl -sSf -X PUT http://127.0.0.1:2379/v2/keys/three -d value=yes
    curl -sSf "http://127.0.0.1:32379/v2/keys/three?quorum=true" | grep yes'
  kill $! && wait
}
