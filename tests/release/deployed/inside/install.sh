# shellcheck shell=bash
# Follows docs/operate/install.md, with `insecure`. tests/release/packaging/install_test.py has its certificates and password.
# Node 1 is the package's unit, and two copies of it stand for the other machines.
# shellcheck source=tests/release/deployed/inside/common.sh
source /share/inside/common.sh

step "apt installs the package, and redis-cli with it"
apt-get install -y -qq /share/troupe.deb >/dev/null
prints redis-cli redis-cli --version
prints '^root:troupe 640$' stat -c '%U:%G %a' /etc/troupe/node.toml

step "a node without settings fails once, and the journal has the cause among its warnings"
systemctl start troupe
eventually systemctl is-failed troupe
eventually prints 'id: not set' journalctl -t troupe -p warning

step "three nodes serve"
for id in 1 2 3; do
  cat >"/etc/troupe/node${id#1}.toml" <<END
id = $id
peers = "1=127.0.0.1:7101,2=127.0.0.1:7102,3=127.0.0.1:7103"
client = "0.0.0.0:700$id"
data = "/var/lib/troupe${id#1}"
segment-size = "4MiB"
insecure = true
END
  [ $id = 1 ] || sed -E "s/node.toml/node$id.toml/; s/(Directory=.*troupe)$/\1$id/" /lib/systemd/system/troupe.service \
    >/etc/systemd/system/troupe$id.service
done
systemctl enable --quiet --now troupe troupe2 troupe3
serves 7001
prints OK redis-cli -p 7001 set greeting hello

step "a reload is logged, and a refused one is among the warnings"
systemctl reload troupe
eventually prints event=reloaded journalctl -u troupe -p info..info
prints 'ready ' journalctl -u troupe -p info..info
echo 'heartbeet = 1' >>/etc/troupe/node.toml
systemctl reload troupe
eventually prints ': time=[^ ]+ level=error .*heartbeet' journalctl -u troupe -p warning
sed -i /heartbeet/d /etc/troupe/node.toml

step "the backup unit writes a file"
systemctl start troupe-backup
prints '\.rdb$' ls /var/lib/troupe-backup
