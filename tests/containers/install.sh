#!/usr/bin/env bash
# Every way to get the two commands, from a fresh clone: the packed file, a git URL, the archive with Node.js inside and the Debian
# package. The first two run on Node.js 20, the others on a Debian that has nothing but its base. Needs root, debootstrap, and what `npm run dist` asks for; leaves
# nothing behind. Ends with the line `N passed, N failed`, and status 1 when something failed.
set -uo pipefail
cd "$(dirname "$0")/../.."

tests=$PWD/tests/containers
work=$(mktemp -d /tmp/muster-install.XXXXXX)
# In memory: on a slow disk it takes minutes to write and delete so many files.
mount -t tmpfs -o mode=700 tmpfs "$work"
clone=$work/clone root=$work/debian
passed=0 failed=0

finish() {
  umount "$root/proc" 2>/dev/null
  umount --lazy "$work"
  rm -rf "$work"
  echo "$passed passed, $failed failed"
  # Said outright: a bare exit in a trap gives the status from before it.
  [ "$failed" = 0 ] && [ "$passed" -gt 0 ] && exit 0
  exit 1
}
trap finish EXIT
trap 'exit 1' INT TERM

# check SECONDS NAME FUNCTION: one test, which may take that long; shows what was said when it fails.
check() {
  local limit=$1 name=$2 began=$SECONDS
  shift 2
  if "$@" >"$work/said" 2>&1 && [ $((SECONDS - began)) -le "$limit" ]; then
    passed=$((passed + 1))
    echo "ok   $name ($((SECONDS - began)) s)"
  else
    failed=$((failed + 1))
    echo "FAIL $name ($((SECONDS - began)) s of $limit)"
    tail -40 "$work/said" | sed 's/^/     /'
  fi
}

with_new_node() { PATH="$clone/node_modules/node/bin:$PATH" "$@"; }
# with_old_node VERSION COMMAND…
with_old_node() {
  local version=$1
  shift
  PATH="$work/node$version/node_modules/.bin:$PATH" "$@"
}

packs() { cd "$clone" && rm -f ./*.tgz && npm pack && [ -e musterd-*.tgz ]; }

clones_and_packs() { git clone --quiet . "$clone" && (packs) && [ -z "$(git -C "$clone" status --porcelain | grep -v '\.tgz$')" ]; }

# Installing the dependencies again is what would make it slow. npm writes this file at the end of each installation.
packs_again() {
  local installed=$clone/node_modules/.package-lock.json before
  before=$(stat --format=%y "$installed") && (packs) && [ "$(stat --format=%y "$installed")" = "$before" ]
}

gets_old_nodes() {
  local version
  for version in 18 20; do
    npm install --prefix "$work/node$version" "node-linux-$(here)@$version" &&
      [[ $(with_old_node $version node --version) = v$version.* ]] || return 1
  done
}

packed_file_runs_main_job() {
  cd "$work" && with_old_node 20 npm install --global --prefix "$work/global" "$clone"/musterd-*.tgz &&
    with_old_node 20 "$tests/main-job.sh" "$work/global/bin"
}

# Only the packages that it names itself are within its reach. With a new Node.js nothing is fetched or changed.
nested_command_serves() {
  mkdir "$work/nested" && cd "$work/nested" && echo '{ "private": true }' >package.json || return 1
  with_new_node npm install --install-strategy=nested "$clone"/musterd-*.tgz && [ ! -e node_modules/musterd/dist/runtime ] &&
    [ "$(head -1 node_modules/.bin/musterd)" = '#!/usr/bin/env node' ] &&
    with_new_node "$tests/serves.sh" '^musterd is ready' node_modules/.bin/musterd --data-dir "$work/data-nested"
}

# As after an installation without scripts. Node.js 26 does not start without libatomic, as on a slim Debian.
first_run_brings_node() {
  local musterd=$work/nested/node_modules/.bin/musterd muster=$work/nested/node_modules/.bin/muster said
  cd "$work" && mkdir slim && : >slim/libatomic.so.1 || return 1
  said=$(with_old_node 18 env npm_config_offline=true npm_config_cache="$work/empty" "$muster" --version 2>&1) && return 1
  echo "$said"
  [[ $said == *'needs Node.js 24 or newer, this is 18.'*'install a newer Node.js'* ]] || return 1
  local -x LD_LIBRARY_PATH=$work/slim
  with_old_node 18 "$muster" --version && ls nested/node_modules/musterd/dist/runtime/node-24.* &&
    with_old_node 18 "$tests/serves.sh" '^musterd is ready' "$musterd" --data-dir "$work/data-slim" &&
    with_old_node 18 "$tests/serves.sh" '^musterd is ready' node "$musterd" --data-dir "$work/data-slim"
}

# npm prepares this clone as it prepares one for `npm install --global .`: without installing its tools.
git_url_brings_global_commands() {
  local install=(with_old_node 20 npm install --global --prefix "$work/global-git" "git+file://$clone")
  cd "$work" && [[ $("${install[@]}" 2>&1) == *'add --install-links'* ]] || return 1
  "${install[@]}" --install-links && with_old_node 20 "$tests/main-job.sh" "$work/global-git/bin"
}

git_url_brings_all() {
  mkdir "$work/project" && cd "$work/project" && echo '{ "private": true, "type": "module" }' >package.json || return 1
  with_old_node 20 npm install "git+file://$clone" || return 1
  cat >serve.js <<'JS'
import { startServer } from 'musterd'
await using server = await startServer()
await server.client().set('/a', 'stored')
console.log((await server.client().get('/a')).value)
JS
  # The project's own scripts stay on its own Node.js.
  [ ! -e node_modules/.bin/node ] && [ "$(with_new_node node serve.js)" = stored ] &&
    with_old_node 20 "$tests/serves.sh" '^musterd is ready' node_modules/.bin/musterd --data-dir "$work/data-git"
}

# One sentence on the version. A stack of ours may stand around it, a TypeError may not.
library_refuses_old_node() {
  local entry said
  cd "$work/project" || return 1
  for entry in musterd musterd/client; do
    said=$(with_old_node 20 node --eval "import('$entry')" 2>&1) && return 1
    echo "$said"
    grep --quiet 'musterd needs Node.js 24 or newer, this is ' <<<"$said" && ! grep --quiet 'TypeError\|SyntaxError' <<<"$said" || return 1
  done
}

makes_releases() {
  cd "$clone" && TMPDIR=$work npm run dist && ls -l release && [ "$(ls release/*.tar.gz release/*.deb | wc -l)" = 4 ]
}

makes_bare_debian() {
  # MUSTER_BASE_TREE: one that was made before, for run.sh.
  if [ -n "${MUSTER_BASE_TREE:-}" ]; then
    cp -a "$MUSTER_BASE_TREE" "$root" && chroot "$root" dpkg --purge libatomic1 || return 1
  else
    debootstrap --variant=minbase bookworm "$root" || return 1
  fi
  mount -t proc proc "$root/proc" && ! chroot "$root" which node
}

here() { node -p "process.arch"; }

archive_runs() {
  mkdir -p "$root/opt" && tar -xzf "$clone"/release/musterd-*-linux-"$(here)".tar.gz -C "$root/opt" && mv "$root"/opt/musterd-* "$root/opt/musterd" || return 1
  chroot "$root" /opt/musterd/bin/etcdctl --version &&
    "$tests/serves.sh" '^musterd is ready' chroot "$root" /opt/musterd/bin/musterd --data-dir /tmp/data && rm -r "$root/opt/musterd"
}

debian_package_serves() {
  cp "$clone"/release/musterd_*_"$(dpkg --print-architecture)".deb "$root/musterd.deb" && chroot "$root" dpkg --install /musterd.deb || return 1
  [ "$(chroot "$root" stat --format '%U %a' /var/lib/musterd)" = 'musterd 700' ] || return 1
  echo 'MUSTER_NAME=renamed' >>"$root/etc/default/musterd"
  with_new_node "$tests/serves.sh" '^ready$' node "$tests/run-unit.ts" "$root" musterd && [ -d "$root/var/lib/musterd/db" ] &&
    chroot "$root" muster --version
}

debian_package_goes() {
  chroot "$root" dpkg --remove musterd && [ ! -e "$root/usr/lib/musterd" ] && [ -d "$root/var/lib/musterd/db" ] &&
    grep --quiet MUSTER_NAME=renamed "$root/etc/default/musterd" || return 1
  chroot "$root" dpkg --purge musterd && ! chroot "$root" getent passwd musterd || return 1
  [ -z "$(find "$root" -xdev -name '*musterd*' -not -path "$root/proc/*" -not -name musterd.deb)" ]
}

check 200 'npm pack works in a fresh clone' clones_and_packs
check 45 'npm pack takes seconds in a clone that is set up' packs_again
check 90 'Node.js 18 and 20 are installed' gets_old_nodes
check 150 'npm install --global of the packed file brings commands that run the main job' packed_file_runs_main_job
check 60 'npm install --install-strategy=nested brings a musterd that serves' nested_command_serves
check 150 'without install scripts the first command fetches a Node.js that runs here, or says why not' first_run_brings_node
check 300 'npm install of a git URL brings the commands and the library' git_url_brings_all
check 300 'npm install --global of a git URL names the option that it needs, and runs the main job with it' git_url_brings_global_commands
check 60 'the library tells Node.js 20 what it needs' library_refuses_old_node
check 300 'npm run dist makes an archive and a Debian package for both kinds of machine' makes_releases
check 200 'a bare Debian is made' makes_bare_debian
check 60 'the archive runs there, without Node.js' archive_runs
check 60 'the Debian package installs and serves as its unit says' debian_package_serves
check 60 'its removal keeps data and settings, and a purge leaves nothing' debian_package_goes
