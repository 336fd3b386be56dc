# shellcheck shell=bash
# The programs of others that tests need.

install_packages() {
  local wanted='binutils-aarch64-linux-gnu binutils-x86-64-linux-gnu bind9-dnsutils ca-certificates caddy chromium containernetworking-plugins curl debootstrap default-jdk-headless dnsmasq-base docker-compose docker.io e2fsprogs etcd-client etcd-server ethtool fish gcc gcc-aarch64-linux-gnu git gunicorn haproxy iproute2 iptables ldnsutils libatomic1 libc6-dev libfaketime locales musl-tools nftables nginx-light openssl patchelf patroni postgresql procps prometheus python3-consul2 python3-etcd qemu-user systemd systemd-container unbound wget wrk zsh' policy=
  # Their services are not wanted, only their programs.
  if [ ! -e /usr/sbin/policy-rc.d ]; then
    policy=/usr/sbin/policy-rc.d
    printf '#!/bin/sh\nexit 101\n' >$policy && chmod +x $policy
  fi
  # shellcheck disable=SC2086
  apt-get update -qq && apt-get install -qq --yes --no-install-recommends $wanted >/dev/null
  local status=$?
  [ -z "$policy" ] || rm -f $policy
  return $status
}

# The examples need Go 1.27, Java 25 and Maven 3.10. Debian's are too old, so the machine must bring them, ahead of Debian's on the PATH.
programs_present() {
  local program missing=
  for program in aarch64-linux-gnu-gcc caddy chromium curl debootstrap dig dnsmasq dockerd docker-compose etcd etcdctl ethtool fish gcc git go gunicorn haproxy ip java javac keytool ldns-keygen mkfs.ext4 musl-gcc mvn nginx openssl patchelf patroni perl prometheus promtool psql python3 qemu-aarch64 setpriv su systemd-analyze systemd-nspawn systemd-socket-activate unbound wget wrk zsh; do
    command -v $program >/dev/null || missing="$missing $program"
  done
  mvn --version | grep -E 'Java version: (2[5-9]|[3-9][0-9])' >/dev/null || missing="$missing java-25"
  ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1 || missing="$missing postgresql-server"
  unshare -n ip link set lo up || missing="$missing namespaces"
  unshare -rn ip link set lo up || missing="$missing network-namespaces"
  unshare -rnm ip link set lo up || missing="$missing mount-namespaces"
  /usr/bin/python3 -c 'import consul' || missing="$missing python3-consul2"
  /usr/bin/python3 -c 'import etcd' || missing="$missing python3-etcd"
  [ -z "$missing" ] || { echo "missing:$missing"; return 1; }
}

# Debian has no Consul, CoreDNS or Traefik, and builds its Prometheus without the reader for Consul. Its kubectl is too old.
install_from_forge() {
  micromamba create --yes --quiet --prefix "$1" --channel conda-forge consul=1.7.3 coredns=1.8.4 kubernetes-client=1.34.3 prometheus=2.34.0 traefik=3.7.1 &&
    ls "$1"/bin/{consul,coredns,kubectl,traefik} && grep -q sd_consul_rpc_failures "$1/bin/prometheus"
}

install_kubernetes() { micromamba create --yes --quiet --prefix "$1" --channel conda-forge kubernetes-server=1.34.3 kubernetes-node=1.34.3; }

export -f install_packages programs_present install_from_forge install_kubernetes
