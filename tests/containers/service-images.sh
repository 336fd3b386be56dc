# shellcheck shell=bash disable=SC2154
# Stand-ins for the images that examples/compose-secure builds on. It needs docker.sh.
#
# The stand-ins have the names that the Dockerfiles ask for, so that no image has to be fetched. Building on them needs no network.

secure_example=examples/compose-secure

# The Debian of make_base without its Node.js, with the Python of this machine. Its pip finds the shop's packages in a folder.
make_python_base() {
  local name context=$work/python-base prefix
  name=$(sed -n 's/^FROM //p' $secure_example/shop/Dockerfile)
  prefix=$(python3 -c 'import sys; print(sys.base_prefix)') || return 1
  if [ "$prefix" = /usr ] || [ "$name" != "$(python3 -c 'import sys; print("python:%d.%d-slim" % sys.version_info[:2])')" ]; then
    echo "$name needs a python3 of that version in a folder of its own, and $prefix is none: put one first on the PATH"
    return 1
  fi
  mkdir "$context" && cp -a "$prefix/." "$context/python" &&
    python3 -m pip download --quiet --dest "$context/wheels" --requirement $secure_example/shop/requirements.txt || return 1
  cat >"$context/Dockerfile" <<DOCKERFILE
FROM $base_name AS tree
RUN rm -r /usr/local/*
COPY python /usr/local
COPY wheels /wheels
RUN printf '[global]\nno-index = true\nfind-links = /wheels\n' >/etc/pip.conf && cd /usr/local && \
    rm -rf bin/pip* lib/python*/site-packages/* lib/python*/EXTERNALLY-MANAGED && ln -sf python3 bin/python && \
    python -m ensurepip --default-pip && chmod -R a+rX .
FROM scratch
COPY --from=tree / /
DOCKERFILE
  $docker build --network none --tag "$name" "$context" && rm -r "$context"
}

# The example takes only the program and the CAs from Traefik's image.
make_traefik_base() {
  local program root=$work/traefik-base
  program=$(command -v traefik) || { echo 'put traefik on the PATH'; return 1; }
  install -D "$program" "$root/usr/local/bin/traefik" && install -D -m 644 /dev/null "$root/etc/ssl/certs/ca-certificates.crt" &&
    tar -C "$root" -c . | $docker import - "$(grep -o 'traefik:v[0-9.]*' $secure_example/traefik/Dockerfile)" && rm -r "$root"
}

make_service_bases() { make_python_base && make_traefik_base; }
