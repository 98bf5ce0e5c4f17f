# shellcheck shell=bash
# Bare Debian roots, and commands within them. Roots and guests are kept in $systems for the next run.
systems=${XDG_CACHE_HOME:-$HOME/.cache}/troupe/systems

fail() {
  echo "soak: $*" >&2
  exit 1
}

# needs PROGRAM PACKAGE
needs() { command -v "$1" >/dev/null || fail "there is no $1: apt-get install --no-install-recommends $2"; }

# make_bare_root SUITE: makes $systems/SUITE once, from the mirror that this machine's apt uses.
make_bare_root() {
  local root=$systems/$1 codename mirror
  [ "$(id -u)" = 0 ] || fail "this needs root"
  [ ! -d "$root" ] || return 0
  needs debootstrap debootstrap
  codename=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
  mirror=$(apt-get indextargets --format "\$(REPO_URI)" 'Origin: Debian' "Codename: $codename" | sed -n 1p)
  [ -n "$mirror" ] || fail "apt knows no mirror of Debian: run apt-get update"
  echo "soak: making a bare root of $1 in $root"
  rm -rf "$root.new"
  mkdir -p "$root.new"
  debootstrap --variant=minbase "$1" "$root.new" "$mirror" >"$root.log" || fail "debootstrap failed: see $root.log"
  echo force-unsafe-io >"$root.new/etc/dpkg/dpkg.cfg.d/unsafe-io"
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root.new/usr/sbin/policy-rc.d" # No service starts.
  rm -f "$root.new"/var/cache/apt/archives/*.deb
  mv "$root.new" "$root"
}

# copy_bare_root SUITE DIRECTORY: the copy finds and trusts registries as this machine does.
copy_bare_root() {
  make_bare_root "$1"
  rm -rf "$2"
  cp -a "$systems/$1" "$2"
  cp /etc/hosts /etc/resolv.conf "$2/etc/"
  apt-config dump Acquire | grep -E '^Acquire::(https?|Check-)' >"$2/etc/apt/apt.conf.d/host" || true
  [ ! -d /usr/local/share/ca-certificates ] || cp -r /usr/local/share/ca-certificates "$2/usr/local/share/"
}

# in_root DIRECTORY COMMAND...: no mount or process outlives the command.
# Tests make namespaces of their own, which the kernel refuses after a chroot. So this pivots.
in_root() {
  # shellcheck disable=SC2016
  unshare --mount --pid --fork --kill-child bash -ec '
    mount --bind "$0" "$0"; cd "$0"
    mount -t proc proc proc; mount --rbind /dev dev; mount --rbind /sys sys
    pivot_root . mnt; umount --lazy /mnt
    env -i HOME=/root PATH=/usr/sbin:/usr/bin LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive "$@"
    exit' "$@"
}
