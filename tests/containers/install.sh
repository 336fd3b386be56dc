#!/usr/bin/env bash
# Installs the last commit in every way that docs/install.md names, and gives each result to acceptance.sh. run.sh does that for the image.
# Needs root, Chromium, debootstrap, systemd-nspawn, and what `npm run dist` asks for. Leaves nothing behind, and ends with `N passed, N failed`.
set -uo pipefail
cd "$(dirname "$0")/../.."
umask 022
npm run -s setup || exit 1

repository=$PWD tests=$PWD/tests/containers arch=$(node -p process.arch)
work=$(mktemp -d /tmp/muster-install.XXXXXX)
# In memory: on a slow disk it takes minutes to write and delete so many files.
mount -t tmpfs -o mode=755 tmpfs "$work"
clone=$work/clone root=$work/debian
mkdir --mode 1777 "$work/tmp"
export TMPDIR=$work/tmp XDG_CACHE_HOME=$work/cache
# shellcheck source=tests/containers/last-release.sh
. "$tests/last-release.sh"
# shellcheck source=tests/containers/checks.sh
. "$tests/checks.sh"
trap end_checks EXIT

# What a user's machine has. npm 12 needs Node.js 22.
declare -A MACHINES=(
  [node18]="node-linux-$arch@18.20.8 npm@10.9.11"
  [npm10]="node-linux-$arch@20.20.2 npm@10.9.11"
  [npm11]="node-linux-$arch@20.20.2 npm@11.19.1"
  [npm12]="node-linux-$arch@22.24.0 npm@12.2.3"
  [others]="node-linux-$arch@26.10.0 pnpm@12.31.0 @yarnpkg/cli-dist@4.19.0"
)
AS_NOBODY=(setpriv --reuid nobody --regid nogroup --clear-groups)

# on MACHINE COMMAND…: runs it in an empty project, with that machine's programs and no global package.
on() (
  local tools=$work/tools/$1 home
  # shellcheck disable=SC2086
  [ -d "$tools" ] || npm install --prefix "$tools" ${MACHINES[$1]} || exit 1
  home=$(mktemp -d "$work/project.XXXXXX") && chmod 755 "$home" && cd "$home" || exit 1
  echo '{ "name": "project", "private": true, "type": "module" }' >package.json
  registry=$(npm config get registry)
  export npm_config_registry=$registry npm_config_prefix=$home/global PATH=$home/global/bin:$tools/node_modules/.bin:/usr/sbin:/usr/bin:/sbin:/bin
  "${@:2}" && rm -rf "$home"
)

with_new_node() { PATH="$repository/node_modules/node/bin:$PATH" "$@"; }

# documented WAY: runs the npm commands in that row of the page's table.
documented() {
  local commands
  commands=$(grep --fixed-strings "| [$1]" "$repository/docs/install.md" | grep -o '`npm [^`]*`' | tr -d '`') &&
    bash -exc "${commands//URL/file://$clone}"
}

accepted() { unshare --net "$tests/acceptance.sh" "$(mktemp -d)" "${AS_NOBODY[@]}" "$@"; }
serves() { "$tests/serves.sh" '^musterd is ready' "$@" --data-dir "$(mktemp -d)"; }

# npm 12 runs no install script. For that case the page asks whoever installed muster to run it once.
first_run() { [[ $(npm --version) != 12.* ]] || muster --version; }

clone_starts() { rm -rf "$clone" && git clone --quiet "$repository" "$clone" && cd "$clone" && npm start -- --version; }

clone_works() {
  cd "$clone" && serves npm start -- && npm test -- tests/raft/election.test.ts &&
    npm install --global . && first_run && accepted
}

clone_links_library() {
  (cd "$clone" && documented Clone) && muster --version && npm link musterd && with_new_node library_serves node
}

# Packing must not install the dependencies again. npm writes this file at the end of each installation.
packed_file_works() {
  local installed=$clone/node_modules/.package-lock.json before
  before=$(stat --format=%y "$installed") && cd "$clone" && documented 'Packed file' || return 1
  [ "$(stat --format=%y "$installed")" = "$before" ] && [ -z "$(git status --porcelain)" ] && first_run && accepted
}

git_url_works() { documented 'npm, global' && first_run && accepted; }

git_url_works_or_asks_for_links() {
  local said
  if said=$(npm install --global --allow-git=all "git+file://$clone" 2>&1); then
    muster --version
  else
    grep -e 'add --install-links' <<<"$said"
  fi
}

library_serves() {
  cat >serve.js <<'JS'
import { startServer } from 'musterd'
await using server = await startServer()
await server.client().set('/a', 'stored')
console.log((await server.client().get('/a')).value)
JS
  [ "$("$@" serve.js)" = stored ]
}

# The library refuses an old Node.js in one sentence, and the command in that sentence works.
advice_works() {
  local entry said
  # Until then, the project's scripts stay on its own Node.js.
  [ ! -e node_modules/.bin/node ] || return 1
  for entry in musterd musterd/client; do
    said=$(node --eval "import('$entry')" 2>&1) && return 1
    echo "$said"
    ! grep --quiet 'TypeError\|SyntaxError' <<<"$said" || return 1
  done
  bash -exc "$(sed -n 's/.*musterd needs Node.js 24 or newer, this is [0-9.]*: `\([^`]*\)`.*/\1/p' <<<"$said")" && library_serves npx --no node
}

git_url_works_in_project() { documented 'npm, in a project' && npx --no -- musterd --version && advice_works; }

library_works_in_project() { npm install "$clone"/musterd-*.tgz && advice_works; }

# `node FILE` goes through the relay.
unit_filter_allows_old_node() {
  local confined=(python3 "$tests/confine.py" "$repository/examples/systemd/musterd.service")
  npm install --global "$clone"/musterd-*.tgz && accepted && serves "${confined[@]}" musterd &&
    serves "${confined[@]}" node "$(command -v musterd)"
}

# Only the packages that it names itself are within its reach. With a new Node.js nothing is fetched or changed.
nested_command_serves() {
  npm install --install-strategy=nested "$clone"/musterd-*.tgz && [ ! -e node_modules/musterd/dist/runtime ] &&
    [ "$(head -1 node_modules/.bin/musterd)" = '#!/usr/bin/env node' ] && serves node_modules/.bin/musterd
}

# Node.js 26 does not start without libatomic, as on a slim Debian.
first_run_brings_node() {
  local said
  npm install --global --ignore-scripts "$clone"/musterd-*.tgz && mkdir slim && : >slim/libatomic.so.1 || return 1
  said=$(npm_config_offline=true npm_config_cache=$PWD/empty muster --version 2>&1) && return 1
  echo "$said"
  [[ $said == *'needs Node.js 24 or newer, this is 18.'*'install a newer Node.js'* ]] || return 1
  local -x LD_LIBRARY_PATH=$PWD/slim
  muster --version && ls global/lib/node_modules/musterd/dist/runtime/node-24.* && serves musterd && serves node global/bin/musterd
}

# with_packed_file TOOL: runs the page's line for it.
with_packed_file() {
  cp "$clone"/musterd-*.tgz . && bash -exc "$(grep -o "\`$1 add [^\`]*" "$repository/docs/install.md" | tr -d '`')"
}

pnpm_works() {
  local -x XDG_DATA_HOME=$PWD/data XDG_STATE_HOME=$PWD/state
  echo "registry=$npm_config_registry" >.npmrc
  with_packed_file pnpm && library_serves node && PATH=$PWD/node_modules/.bin:$PATH INDIRECT=yes accepted
}

yarn_works() {
  local -x YARN_NPM_REGISTRY_SERVER=$npm_config_registry YARN_GLOBAL_FOLDER=$PWD/yarn YARN_ENABLE_TELEMETRY=0
  # Yarn would refuse to write its lock file where CI is set.
  local -x YARN_ENABLE_IMMUTABLE_INSTALLS=false
  local said
  : >yarn.lock
  with_packed_file yarn && [ -e .pnp.cjs ] && yarn muster --version && yarn node --eval "import('musterd/client')" || return 1
  # A member refuses Plug'n'Play, and the command in its message works.
  said=$(timeout 60 unshare --net yarn musterd 2>&1) && return 1
  echo "$said"
  bash -exc "$(sed -n 's/.*`\(.*\)` (MUSTER_YARN_PNP)/\1/p' <<<"$said")" && library_serves yarn node && PATH=$PWD/node_modules/.bin:$PATH accepted
}

# From a clone that only its owner may read: the modes in a release must not depend on that.
makes_releases() (
  local only=(--arch "$arch") files=2
  ! is_full || only=() files=4
  umask 077
  cd "$clone" && chmod -R go= . && npm run dist -- "${only[@]}" && [ "$(ls release/*.tar.gz release/*.deb | wc -l)" = $files ]
)

makes_bare_debian() {
  # MUSTER_BASE_TREE: one that was made before, for run.sh.
  if [ -n "${MUSTER_BASE_TREE:-}" ]; then
    cp -a "$MUSTER_BASE_TREE" "$root" && chroot "$root" dpkg --purge libatomic1 || return 1
  else
    debootstrap --variant=minbase bookworm "$root" || return 1
  fi
  mkdir -p "$root$TMPDIR" && mount --bind "$TMPDIR" "$root$TMPDIR" || return 1
  mount -t proc proc "$root/proc" && ! chroot "$root" which node
}

# accepted_in_debian USER:GROUP FOLDER_OF_COMMANDS
accepted_in_debian() { unshare --net "$tests/acceptance.sh" "$(mktemp -d)" chroot "--userspec=$1" "$root" /usr/bin/env "PATH=$2:/usr/bin"; }

archive_works() {
  tar -xzf "$clone"/release/musterd-*-linux-"$arch".tar.gz -C "$root/opt" && mv "$root"/opt/musterd-* "$root/opt/musterd" || return 1
  chroot "$root" /opt/musterd/bin/etcdctl --version &&
    STARTS_FROM_SH=yes accepted_in_debian nobody:nogroup /opt/musterd/bin && rm -r "$root/opt/musterd"
}

debian_package_serves() {
  cp "$clone"/release/musterd_*_"$(dpkg --print-architecture)".deb "$root/musterd.deb" && chroot "$root" dpkg --install /musterd.deb || return 1
  [ "$(chroot "$root" stat --format '%U %a' /var/lib/musterd)" = 'musterd 700' ] || return 1
  echo 'MUSTER_NAME=renamed' >>"$root/etc/default/musterd"
  "$tests/serves.sh" '^musterd is ready' chroot --userspec=musterd:musterd "$root" musterd --data-dir /var/lib/musterd && [ -d "$root/var/lib/musterd/db" ] &&
    chroot "$root" muster --version
}

cluster_lives_its_story() {
  local name old=$work/last-release
  name="musterd_*_$(dpkg --print-architecture).deb"
  # shellcheck disable=SC2206
  local packages=("$clone"/release/$name)
  if is_full; then
    git clone --quiet "$repository" "$old" && (cd "$old" && git checkout --quiet "$LAST_RELEASE" && npm run dist -- --arch "$arch") || return 1
    # shellcheck disable=SC2206
    packages+=("$old"/release/$name)
  fi
  "$tests/story.sh" "${packages[@]}"
}

debian_package_goes() {
  chroot "$root" dpkg --remove musterd && [ ! -e "$root/usr/lib/musterd" ] && [ -d "$root/var/lib/musterd/db" ] &&
    grep --quiet MUSTER_NAME=renamed "$root/etc/default/musterd" || return 1
  chroot "$root" sh -ec 'install -D --owner=musterd /dev/null /etc/musterd/peer.pem; install --owner=musterd /dev/null /srv/own-key.pem' &&
    chroot "$root" dpkg --purge musterd && [ "$(chroot "$root" stat --format %U /srv/own-key.pem)" = musterd ] || return 1
  [ -z "$(find "$root" -xdev -name '*musterd*' -not -path "$root/proc/*" -not -path "$root$TMPDIR/*" -not -name musterd.deb)" ]
}

# The gate tries each way once. It installs from a clone in readme.test.ts.
machines=(npm12)
! is_full || machines=(npm10 npm11 npm12)
for machine in "${machines[@]}"; do
  check "$machine: a fresh clone sets itself up" on "$machine" clone_starts
  check_in_soak "$machine: it serves, tests, installs and is accepted" on "$machine" clone_works
  check_in_soak "$machine: a clone that was built can be linked as a library" on "$machine" clone_links_library
  check "$machine: the packed file is accepted" on "$machine" packed_file_works
  check "$machine: a git URL is accepted" on "$machine" git_url_works
  check_in_soak "$machine: a global install of a git URL works, or names the option that it needs" on "$machine" git_url_works_or_asks_for_links
  check_in_soak "$machine: a git URL brings commands and library into a project" on "$machine" git_url_works_in_project
done
check 'npm12: the library says how to get a newer Node.js, and runs on it' on npm12 library_works_in_project
check_in_soak "npm10: the packed file is accepted on Node.js 20, and serves under the unit's filter" on npm10 unit_filter_allows_old_node
check_in_soak 'npm install --install-strategy=nested brings a musterd that serves' on npm11 with_new_node nested_command_serves
check_in_soak 'without install scripts the first command fetches a Node.js that runs here, or says why not' on node18 first_run_brings_node
check_in_soak 'pnpm: the packed file is accepted' on others pnpm_works
check_in_soak 'Yarn 4: the packed file is accepted' on others yarn_works
check 'npm run dist makes archives and Debian packages' on npm12 makes_releases
check 'a bare Debian is made' makes_bare_debian
check 'the archive is accepted there, without Node.js' archive_works
check 'the Debian package installs and serves' debian_package_serves
check 'three machines with systemd live through docs/init.md' cluster_lives_its_story
check 'the Debian package is accepted' accepted_in_debian musterd:musterd /usr/bin
check 'its removal keeps data and settings, and a purge leaves only its users' debian_package_goes
