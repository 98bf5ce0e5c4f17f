# shellcheck shell=bash
# Runs after install.sh and a reboot.
# shellcheck source=tests/release/deployed/inside/common.sh
source /share/inside/common.sh

# restarts_after COMMAND...
restarts_after() {
  local before
  before=$(systemctl show --value -p MainPID troupe)
  "$@" >/dev/null
  eventually test ! -e "/proc/$before"
  serves 7001
  prints hello redis-cli -p 7001 get greeting
}

step "the cluster returns after the reboot, and a node after a kill"
serves 7001
restarts_after systemctl kill -s KILL troupe

step "an upgrade from the layout of release 0.5 asks nothing, and restarts the node with its settings"
dpkg-deb --raw-extract /share/troupe.deb older
mkdir older/lib
mv older/usr/lib/systemd older/lib/
echo '# An older text.' >older/etc/troupe/node.toml
echo /etc/troupe/node.toml >older/DEBIAN/conffiles
sed -i 's/^Version: .*/Version: 0.5.0/' older/DEBIAN/control
dpkg-deb -Znone --build older older.deb >/dev/null
restarts_after dpkg --force-confold --install older.deb 2>/dev/null
restarts_after dpkg --install /share/troupe.deb
prints '^enabled$' systemctl is-enabled troupe

step "a purge stops the node, and keeps its data"
systemctl disable --quiet --now troupe2 troupe3
dpkg --purge troupe &>/dev/null
prints '^0$' pgrep --count --exact troupe
test ! -e /etc/troupe/node.toml -a -e /var/lib/troupe/identity

step "a backup that root has restored serves"
dpkg --install /share/troupe.deb >/dev/null
printf '%s\n' 'id = 1' 'peers = "1=127.0.0.1:7101"' 'segment-size = "4MiB"' >>/etc/troupe/node.toml
rm -r /var/lib/troupe
troupe restore /var/lib/troupe-backup/*.rdb --data /var/lib/troupe >/dev/null
systemctl start troupe
serves 7001
prints hello redis-cli -p 7001 get greeting
