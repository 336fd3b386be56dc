# shellcheck shell=bash disable=SC2154
# Runs the commands of the README and of the manual as they stand there. For run.sh, which has the daemon and $work.

# Debian has Compose as a program of its own, and `muster` is not installed.
mkdir "$work/bin"
cat >"$work/bin/docker" <<SHIM
#!/bin/sh
# With the network of build_image, so that the step that needs the registry's secrets comes from the cache.
[ "\$1" != build ] || { shift; set -- build --network host "\$@"; }
[ "\$1" = compose ] || exec $docker "\$@"
shift
# Nobody sits at a terminal here.
[ "\$1" != run ] || [ "\$3" = -T ] || { shift; set -- run -T "\$@"; }
exec docker-compose "\$@"
SHIM
printf '#!/bin/bash\nexec %q %q "$@"\n' "$PWD/node_modules/.bin/node" "$PWD/dist/bin/muster.js" >"$work/bin/muster"
chmod +x "$work/bin/docker" "$work/bin/muster"

# as_reader COMMANDS: stops at the first that fails, and fails if there is none.
as_reader() { [ -n "$1" ] && PATH=$work/bin:$PATH beside_docker timeout 300 bash -exc "$1"; }

# blocks KIND START: the code blocks of this kind on standard input that begin with this text.
blocks() { awk -v RS='\n```' -v kind="$1" -v start="$2" 'index($0, kind "\n" start) == 1 { print substr($0, length(kind) + 2) }'; }

# follow_page PAGE START
follow_page() { as_reader "$(blocks text "$2" <"docs/$1")"; }

three_member_section() { sed -n '/^## Run three members/,/^## /p' README.md; }

three_start() {
  local line attached status=0
  line=$(three_member_section | blocks text 'docker compose') && [ -n "$line" ] || return 1
  # With the network of build_image, so that the step that needs the registry's secrets comes from the cache.
  { echo services:; printf '  %s: { build: { context: ., network: host } }\n' m1 m2 m3; } >"$work/network.yaml"
  COMPOSE_FILE=compose.yaml:$work/network.yaml PATH=$work/bin:$PATH bash -c "exec $line" </dev/null &
  attached=$!
  until_true all_healthy || status=1
  # The line stays in the foreground. Any gentler signal would stop the members, which the next checks need.
  kill -KILL $attached || status=1
  wait $attached
  return $status
}

# The README's curl lines for one member. Indexes and dates differ from those that it shows.
walkthrough_runs() {
  local page masks='s/([Ii]ndex":)[0-9]+/\1N/g; s/"expiration":"[^"]*","ttl":[0-9]+/TTL/'
  page=$(sed '/^## Run three members/q' README.md)
  as_reader "$(grep '^curl' <<<"$page")" >"$work/answers" &&
    diff <(sed -E "$masks" "$work/answers") <(grep '^{"' <<<"$page" | sed -E "$masks") &&
    curl -sS -X DELETE 'http://127.0.0.1:2379/v2/keys/services?recursive=true'
}

# Compose stands in for `npm run cluster`. The members advertise names that this side of the published ports cannot resolve.
three_member_section_runs() {
  as_reader "$(three_member_section | blocks sh '' | grep -v '^npm run cluster$')" | tee "$work/answers" &&
    grep '^{"action":"get".*"value":"Hello, all"' "$work/answers" && grep ', healthy$' "$work/answers" &&
    [ "$(grep -cE '^m[123] .* (leader|follower) ' "$work/answers")" = 3 ]
}

status_reports_m1_down() {
  as_reader "$(three_member_section | grep '^muster .* status$')" | tee "$work/answers"
  [ $? = 5 ] && grep -E '^m1 .* down ' "$work/answers" && grep '^Start m1, or' "$work/answers"
}
