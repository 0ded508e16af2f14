# shellcheck shell=bash
# Debian root directories for the tests of what we ship. They are kept in build-guest until `make clean`.
roots=$PWD/build-guest

fail() {
  echo "$0: $*" >&2
  exit 1
}

[[ $(id -u) -eq 0 ]] || fail "must be root: it creates root directories and changes to them"
tools/setup --check --guest || tools/setup --guest
mkdir -p "$roots"

# in_root DIRECTORY COMMAND…: its mounts and processes end with the command.
in_root() {
  unshare --pid --fork --kill-child --mount-proc="$1/proc" chroot "$1" env -i PATH=/usr/sbin:/usr/bin \
    HOME=/root LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive "${@:2}"
}

# make_bare_root RELEASE: creates $roots/RELEASE with only the essential packages and apt.
make_bare_root() {
  local root=$roots/$1
  [[ ! -d $root ]] || return 0
  rm -rf --one-file-system "$root.new"
  unshare --mount debootstrap --variant=minbase "$1" "$root.new" >"$root.log" 2>&1 ||
    fail "debootstrap failed: see $root.log"
  apt-config dump Acquire >"$root.new/etc/apt/apt.conf.d/90host" # such as a proxy
  in_root "$root.new" apt-get clean
  mv "$root.new" "$root"
}

# make_root NAME RELEASE PACKAGE…: creates $roots/NAME, unless it exists with these packages.
make_root() {
  local root=$roots/$1
  [[ $(cat "$root/packages" 2>/dev/null) != "$*" ]] || return 0
  make_bare_root "$2"
  rm -rf --one-file-system "$root"
  cp -a "$roots/$2" "$root"
  printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d" # no package starts a service on the host
  chmod +x "$root/usr/sbin/policy-rc.d"
  {
    in_root "$root" apt-get update &&
      in_root "$root" apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io "${@:3}" &&
      in_root "$root" apt-get clean
  } >"$root.log" 2>&1 || fail "cannot install the packages: see $root.log"
  rm "$root/usr/sbin/policy-rc.d"
  echo "$*" >"$root/packages"
}
