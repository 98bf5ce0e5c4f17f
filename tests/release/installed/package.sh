#!/usr/bin/env bash
# usage: package.sh BUILD SCRATCH COMPILER FLAGS
# Makes the Debian packages of BUILD, installs them into a machine of their own below SCRATCH, and does with them what
# they are for: a node serves SET and GET with the settings in /etc/troupe, and examples/counter is built and counts.
set -euo pipefail
build=$1 scratch=$2 compiler=$3 flags=$4
here=$(cd "$(dirname "$0")" && pwd)
examples=$here/../../../examples
machine=$scratch/machine
node=
trap '[ -z "$node" ] || kill -9 "$node" 2>/dev/null || true' EXIT

fail() {
  echo "package: $*" >&2
  [ ! -f "$scratch/node.err" ] || tail -n 20 "$scratch/node.err" >&2
  exit 1
}

rm -rf "$scratch"
mkdir -p "$machine"/var/lib/dpkg/{info,updates,triggers} "$machine"/etc
touch "$machine/var/lib/dpkg/status"
cpack --config "$build/CPackConfig.cmake" -B "$scratch/packages" >"$scratch/cpack.out" || fail "$(cat "$scratch/cpack.out")"
program=$(ls "$scratch"/packages/troupe_*.deb) development=$(ls "$scratch"/packages/libtroupe-dev_*.deb)
[[ $(dpkg-deb --field "$program" Depends) == *libcaf-core0.17* ]] || fail "the program's libraries are not among what it depends on"
[[ $(dpkg-deb --field "$program" Depends) == *procps* ]] || fail "nothing provides the /bin/kill of ExecReload"
[ "$(dpkg-deb --field "$program" Recommends)" = redis-tools ] || fail "users get no redis-cli"
# The archives fit this machine's spdlog and fmt, and neither an older nor a later ABI.
accepts() { # PACKAGE VERSION
  local relation bound
  while read -r _ relation bound; do
    dpkg --compare-versions "$2" "$relation" "$bound" || return 1
  done < <(dpkg-deb --field "$development" Depends | tr , '\n' | tr -d '()' | grep "^ *$1 ")
}
for name in libspdlog-dev libfmt-dev; do
  accepts $name "$(dpkg-query --show --showformat='${Version}' $name)" || fail "libtroupe-dev refuses this $name"
done
IFS=. read -r _ spdlog_minor _ < <(pkg-config --modversion spdlog)
IFS=. read -r fmt_major _ < <(pkg-config --modversion fmt)
for step in -1 1; do
  ! accepts libspdlog-dev "1:1.$((spdlog_minor + step)).0" || fail "libtroupe-dev accepts another ABI of spdlog"
  ! accepts libfmt-dev "$((fmt_major + step)).0.0" || fail "libtroupe-dev accepts another ABI of fmt"
done
said=$(lintian --allow-root --fail-on error "$program" "$development" 2>&1) || fail "lintian: $said"
[[ $said != *maintainer-script-calls-systemctl* ]] || fail "a script bypasses deb-systemd-invoke: $said"

dpkg_there() {
  dpkg --root="$machine" --log="$scratch/dpkg.log" --force-script-chrootless --force-depends "$@" \
    </dev/null >"$scratch/dpkg.out" 2>&1 || fail "$(cat "$scratch/dpkg.out")"
}
# Only root installs; others unpack, which leaves out the user and the protection of changed settings.
install_packages() {
  if [ "$(id -u)" = 0 ]; then
    dpkg_there --install "$program" "$development"
  elif [ ! -e "$machine/usr" ]; then
    dpkg -x "$program" "$machine"
    dpkg -x "$development" "$machine"
    install -m 640 "$machine/usr/share/troupe/node.toml" "$machine/etc/troupe/"
  fi
}
install_packages
troupe=$machine/usr/bin/troupe settings=$machine/etc/troupe/node.toml
for library in libstdc++.so.6 libgcc_s.so.1; do
  [[ $(ldd "$troupe") == *"/lib/troupe/$library "* ]] || fail "the program takes the system's $library, which may be too old"
done
grep -q PUC-Rio "$machine/usr/share/doc/troupe/licences/liblua5.1-0-dev.copyright" || fail "Lua's licence is missing"
[ -s "$machine/usr/share/doc/troupe/operate/backup.md" ] || fail "the manual is missing"
for package in "$program" "$development"; do
  [ "troupe $(dpkg-deb --field "$package" Version)" = "$("$troupe" --version)" ] || fail "$package has another version than the program"
done
if [ "$(id -u)" = 0 ]; then
  grep -q '^troupe:.*:/var/lib/troupe:' "$machine/etc/passwd" || fail "the service has no user of its own"
  group=$(grep '^troupe:' "$machine/etc/group" | cut -d: -f3)
  [ "$(stat -c %u:%g "$settings")" = "0:$group" ] || fail "the service cannot read its settings, or can change them"
  # An upgrade from an older package, which let everybody read the settings.
  chown 0:0 "$settings"
  chmod 644 "$settings"
  sed -i '/^Package: troupe$/,/^$/s/^Version: .*/Version: 0.1.0/' "$machine/var/lib/dpkg/status"
  install_packages
  [ "$(stat -c %u:%g "$settings")" = "0:$group" ] || fail "after an upgrade the service cannot read its settings"
fi
[ "$(stat -c %a "$settings")" = 640 ] || fail "other users can read a password in the settings"
[ -z "$(find "$machine/etc/systemd" -name 'troupe*' 2>/dev/null)" ] || fail "a node would start that nobody has set up"

for file in man/man1/troupe-node.1.gz bash-completion/completions/troupe zsh/vendor-completions/_troupe \
  fish/vendor_completions.d/troupe.fish; do
  [ "$(stat -c %a "$machine/usr/share/$file")" = 644 ] || fail "users lack $file"
done

# As it comes, a node does not start, says what is missing, and the unit does not try again.
status=0
said=$("$troupe" node --config "$settings" 2>&1) || status=$?
[[ $status == 2 && $said == *"id: not set"* && $said == *"peers: not set"* ]] || fail "without settings, with code $status: $said"
unit=$machine/usr/lib/systemd/system/troupe.service
grep -q '^RestartPreventExitStatus=2 ' "$unit" || fail "the unit starts a node again that has no settings"
if command -v systemd-analyze >/dev/null; then
  sed "s|/usr/bin/troupe|$troupe|" "$unit" >"$scratch/troupe.service"
  said=$(systemd-analyze verify --man=no "$scratch/troupe.service" 2>&1) || fail "the unit is wrong: $said"
  [[ $said != *troupe.service* ]] || fail "the unit is doubtful: $said"
fi

# Another program may take the port in between: then the node does not start, and another is tried.
serves() {
  for _ in $(seq 100); do
    kill -0 "$node" 2>/dev/null || return 1
    [ "$(redis-cli -p "$1" set greeting hello 2>/dev/null)" = OK ] && return
    sleep 0.1
  done
  return 1
}
for attempt in 1 2 3 4 5; do
  port=$((20000 + (RANDOM % 10000)))
  sed -i -E "s|^#?id = .*|id = 1|; s|^#?peers = .*|peers = \"1=127.0.0.1:$((port + 1))\"|; s|^client = .*|client = \"127.0.0.1:$port\"|
             s|^data = .*|data = \"$machine/var/lib/troupe\"|" "$settings"
  "$troupe" node --config "$settings" >"$scratch/node.out" 2>"$scratch/node.err" &
  node=$!
  serves "$port" && break
  kill -9 "$node" 2>/dev/null || true
  [ "$attempt" -lt 5 ] || fail "no node serves"
done
# What `systemctl reload` does.
grep -q '^ExecReload=/bin/kill -HUP ' "$unit" || fail "the unit cannot reload"
kill -HUP "$node"
[ "$(redis-cli -p "$port" get greeting)" = hello ] || fail "what was set is not there"
kill "$node"
wait "$node" || fail "the node ended with code $?"
node=

# Installed again, as by an upgrade, the settings stay as they were written here, and so does the data.
# Older packages had the settings as a conffile with another text. dpkg must ask nothing about that.
sed -i "/^Package: troupe\$/a Conffiles:\\n /etc/troupe/node.toml $(md5sum <<<older | cut -c1-32)" "$machine/var/lib/dpkg/status"
install_packages
grep -q "^client = \"127.0.0.1:$port\"" "$settings" || fail "an upgrade takes the settings away"
[ -n "$(ls "$machine/var/lib/troupe")" ] || fail "an upgrade takes the data away"

# A purge removes the settings and the link of `systemctl enable`, and keeps the data.
if [ "$(id -u)" = 0 ]; then
  link=$machine/etc/systemd/system/multi-user.target.wants/troupe.service
  mkdir -p "$(dirname "$link")"
  ln -s /lib/systemd/system/troupe.service "$link"
  dpkg_there --purge troupe
  [[ ! -L $link && ! -e $settings ]] || fail "a purge leaves the unit's link or the settings"
  [ -e "$machine/var/lib/troupe/identity" ] || fail "a purge takes the data away"
fi

bash "$here/build_with_pkg_config.sh" "$compiler" "$machine/usr" troupe "$scratch/counter" "$flags" "$examples/counter/counter.cpp"
bash "$here/counter_survives.sh" "$scratch/counter"
