# Installs what the parts of `run` and `nightly` need and the machine lacks: from Debian, from conda-forge and from npm.

# A package such as postgresql starts its server, unless a policy forbids that. A machine's own policy is left alone.
apt_install() (
  policy=/usr/sbin/policy-rc.d
  if [ ! -e "$policy" ]; then
    trap 'rm -f "$policy"' EXIT
    printf '#!/bin/sh\nexit 101\n' >"$policy"
    chmod +x "$policy"
  fi
  DEBIAN_FRONTEND=noninteractive apt-get install -y -o DPkg::Lock::Timeout=300 --no-install-recommends "$@"
)

# install_needs NEED...: installs a C compiler, curl and openssl, which many tests use, and calls `need_NEED` for each.
install_needs() {
  local need
  cc -E - <<<'#include <stdio.h>' >/dev/null 2>&1 || from_debian gcc libc6-dev
  unless_found curl curl
  unless_found openssl openssl
  for need in "$@"; do "need_$need"; done
}

# Whether one of these programs is missing.
lacks() {
  local program
  for program in "$@"; do command -v "$program" >/dev/null || return 0; done
  return 1
}

update_package_lists() {
  [ -n "${has_package_lists:-}" ] || step apt-get update
  has_package_lists=1
}

from_debian() {
  update_package_lists
  step apt_install "$@"
}

# from_conda FOLDER PACKAGE...
from_conda() {
  step micromamba create -y -q -p "$scratch/$1" --override-channels -c conda-forge "${@:2}"
}

# unless_found PROGRAM PACKAGE...: installs Debian's packages.
unless_found() {
  if lacks "$1"; then from_debian "${@:2}"; fi
}

# unless_found_conda PROGRAM PACKAGE
unless_found_conda() {
  lacks "$1" || return 0
  from_conda "$1" "$2"
  PATH=$PATH:$scratch/$1/bin
}

# To compile addons that have no binary for this machine, such as sqlite3.
need_addons() {
  unless_found g++ g++
  unless_found make make
  unless_found python3 python3
}

need_chromium() {
  unless_found chromium chromium
}

# A later version may no longer speak to the Docker of Debian 12.
need_compose() {
  unless_found_conda docker-compose docker-compose=5.5.1
}

need_debootstrap() {
  unless_found debootstrap debootstrap
}

# For the tests of the release archive and of deploy/.
need_deploy() {
  need_compose
  need_go
  need_kubernetes
  unless_found bwrap bubblewrap
  unless_found ip iproute2
  unless_found python3 python3
  unless_found systemd-analyze systemd
  unless_found_conda actionlint actionlint=1.7.12
  unless_found_conda helm kubernetes-helm=4.2.0
  unless_found_conda weed seaweedfs=4.18
  # Installing this package would start a server.
  lacks prometheus promtool || return 0
  update_package_lists
  step env -C "$scratch" apt-get download prometheus
  step dpkg --extract "$scratch"/prometheus_*.deb "$scratch/prometheus"
  PATH=$PATH:$scratch/prometheus/usr/bin
}

need_etcd_programs() {
  need_go
  need_kubernetes
  need_postgresql
  need_venv
  unless_found age age
  unless_found fish fish
  unless_found haproxy haproxy
  unless_found javac default-jdk-headless
  unless_found mvn maven
  unless_found zsh zsh
  unless_found_conda weed seaweedfs=4.18
}

need_firewall() {
  unless_found iptables iptables
  unless_found nft nftables
}

need_fuse() {
  unless_found fusermount3 fuse3
  unless_found ip iproute2
  unless_found python3 python3
}

need_go() {
  # From 1.21 on, Go fetches the version that test/go/go.mod asks for.
  unless_found go golang-go
  # Information for debuggers takes time to write, and does not change the code.
  [[ ${GOFLAGS:-} == *-dwarf=false* ]] || export GOFLAGS="$(go env GOFLAGS) -gcflags=all=-dwarf=false -ldflags=-w"
}

need_kubernetes() {
  if [ -n "${TEST_KUBERNETES_DIR:-}" ] || ! lacks kube-apiserver; then return; fi
  from_conda kubernetes kubernetes-server=1.34.3 kubernetes-client=1.34.3
  export TEST_KUBERNETES_DIR="$scratch/kubernetes/bin"
}

need_postgresql() {
  compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || from_debian postgresql
}

need_venv() {
  /usr/bin/python3 -c 'import ensurepip' 2>/dev/null || from_debian python3-venv
}

# The tests build fsx and pjdfstest with cargo.
need_volume_programs() {
  need_postgresql
  unless_found cargo cargo
  unless_found git git
  unless_found mariadbd mariadb-server
  unless_found nats-server nats-server
  unless_found nginx nginx-light
  unless_found rabbitmq-server rabbitmq-server
  unless_found redis-server redis-server
  unless_found_conda mongod mongodb=8.3.7
  /usr/bin/python3 -c 'import pika' 2>/dev/null || from_debian python3-pika
}

need_wine() {
  unless_found wine wine wine64
}
