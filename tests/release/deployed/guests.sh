# shellcheck shell=bash
# Emulated machines with systemd and cgroups. They need no KVM, and have no network card.
source tests/release/deployed/roots.sh

# make_guest SUITE 'INSTALLED PACKAGES' 'DOWNLOADED PACKAGES': makes $systems/guest-SUITE, unless it is current.
make_guest() {
  local guest=$systems/guest-$1 recipe
  recipe=$(cat - tests/release/deployed/inside/bootable.sh <<<"$*")
  [ "$(cat "$guest/recipe" 2>/dev/null)" != "$recipe" ] || return 0
  echo "soak: making a guest of $1 in $guest"
  rm -rf "$guest"
  mkdir -p "$guest"
  copy_bare_root "$1" "$guest/root"
  cp tests/release/deployed/inside/bootable.sh "$guest/root/tmp/"
  in_root "$guest/root" bash /tmp/bootable.sh "$2" "$3" &>"$guest/log" || fail "the guest is incomplete: see $guest/log"
  mv "$guest"/root/boot/vmlinuz-* "$guest/kernel"
  mv "$guest/root/boot/initrd" "$guest/"
  mkfs.ext4 -q -F -E lazy_itable_init=0 -d "$guest/root" "$guest/disk" 8G >/dev/null
  rm -rf "$guest/root"
  echo "$recipe" >"$guest/recipe"
}

# boot SUITE SHARE DISK SCRIPT [KERNEL-OPTION]: boots, runs a script of inside/ as root, and powers off. SHARE is the guest's /share.
# The guest's clock counts instructions while it works, so a busy host causes no timeouts there.
boot() {
  local guest=$systems/guest-$1 passed=$2/$4.passed
  [ -e "$3" ] || cp --sparse=always "$guest/disk" "$3"
  rm -f "$passed"
  timeout --foreground 2h qemu-system-x86_64 -accel tcg -icount shift=1 -cpu qemu64 -smp 1 -m 2048 \
    -nodefaults -nic none -display none -no-reboot -kernel "$guest/kernel" -initrd "$guest/initrd" \
    -append "console=ttyS0 quiet panic=1 mitigations=off cryptomgr.notests init_on_alloc=0 systemd.setenv=JOB=$4 ${5-}" \
    -drive "file=$3,format=raw,if=virtio,cache=unsafe" -serial "file:$2/$4.console" -serial stdio \
    -virtfs "local,path=$2,mount_tag=share,security_model=none" </dev/null
  [ -e "$passed" ] || fail "$4 failed. The guest's console is in $2/$4.console"
}
