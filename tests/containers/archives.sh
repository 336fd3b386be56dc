# shellcheck shell=bash disable=SC2154
# Images that `npm run image` makes without Docker. For run.sh, which has the daemon, the image of the Dockerfile, and $work.

archives_are_made() { TMPDIR=$work npm run -s image -- --out "$work/images" && [ "$(ls "$work/images" | wc -l)" = 2 ]; }

archive_is_the_same_again() {
  TMPDIR=$work node_modules/.bin/node scripts/image.ts --arch x64 --out "$work/again" && cmp "$work"/images/*-amd64.tar "$work"/again/*-amd64.tar
}

# In settings and in files. Versions of Debian's packages may differ: they are as old as the base image.
archive_is_what_the_dockerfile_makes() {
  local name
  name=$($docker load --input "$work"/images/*-amd64.tar | sed -n 's/^Loaded image: //p') || return 1
  diff <(settings_of muster) <(settings_of "$name") && diff <(files_in muster) <(files_in "$name")
}

settings_of() {
  $docker image inspect --format '{{with .Config}}{{json .User}} {{json .Env}} {{json .Entrypoint}} {{json .Healthcheck}} {{json .Volumes}}
    {{json .ExposedPorts}} {{json .WorkingDir}} {{json .StopSignal}} {{json .Labels}}{{end}}' "$1"
}

# With modes and owners.
files_in() {
  local id
  id=$($docker create "$1") && $docker export "$id" | tar --list --verbose --numeric-owner --file - |
    awk '{ $3 = $4 = $5 = ""; print }' | grep -v ' \(dev\|proc\|sys\|etc/\(hosts\|hostname\|resolv.conf\|mtab\)\|.dockerenv\)' | sort
  $docker rm --volumes "$id" >/dev/null
}

# Docker cannot run it here, so its programs are read: each is for that kind of machine, and all libraries that they ask for are there.
archive_for_arm_is_whole() {
  local root=$work/arm64 layer file library readelf
  readelf=$(command -v readelf || command -v x86_64-linux-gnu-readelf || command -v aarch64-linux-gnu-readelf) || return 1
  mkdir "$root" && tar -C "$work" -xf "$work"/images/*-arm64.tar ./manifest.json ./blobs || return 1
  for layer in $(node -p 'JSON.parse(require("fs").readFileSync(process.argv[1]))[0].Layers.join(" ")' "$work/manifest.json"); do
    tar -C "$root" -xzf "$work/$layer" || return 1
  done
  local programs=0
  while read -r file; do
    "$readelf" --file-header "$file" 2>/dev/null | grep --quiet 'Class: *ELF' || continue
    "$readelf" --file-header "$file" | grep --quiet AArch64 || { echo "$file is for another machine"; return 1; }
    programs=$((programs + 1))
    # readelf cannot find the names of its libraries, which patchelf has moved. The next check runs it.
    [ "$file" != "$root/opt/muster/libexec/node" ] || continue
    for library in $("$readelf" --dynamic "$file" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p'); do
      [ -e "$root/usr/lib/aarch64-linux-gnu/$library" ] || { echo "$file asks for $library"; return 1; }
    done
  done < <(find "$root" -type f \( -perm -100 -o -name '*.node' \))
  echo "$programs programs" && [ $programs -gt 20 ] && [ "$(readlink "$root/usr/lib/ld-linux-aarch64.so.1")" = aarch64-linux-gnu/ld-linux-aarch64.so.1 ]
}

# In an emulator, on a root that has only this folder. The script loads the native part of the storage engine.
folder_for_arm_runs() {
  local root=$work/arm64-folder
  mkdir "$root" && mv "$work/arm64/opt" "$root/" &&
    qemu-aarch64 -L "$root" "$root/opt/muster/libexec/node" --require "$root/opt/muster/app/node_modules/level" \
      "$root/opt/muster/app/dist/bin/muster.js" --version
}
