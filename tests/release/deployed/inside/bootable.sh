#!/usr/bin/env bash
# Makes a bare root bootable, from within: bootable.sh 'INSTALLED PACKAGES' 'DOWNLOADED PACKAGES'
# The guest has no network, so its apt finds only what was downloaded here.
set -euo pipefail
read -ra installed <<<"$1"
read -ra downloaded <<<"$2"
apt-get update -qq
apt-get install -y -qq --no-install-recommends systemd-sysv dbus kmod iproute2 busybox-static "${installed[@]}"
apt-get clean
apt-get install -y -qq --download-only "${downloaded[@]}"

cd /tmp
kernel=$(apt-cache depends linux-image-amd64 | awk '/Depends: linux-image/ { print $2 }')
version=${kernel#linux-image-}
apt-get download -qq "$kernel"
dpkg-deb --fsys-tarfile "$kernel"_*.deb | tar -x -C / --keep-directory-symlink --exclude='*/kernel/sound' \
  --exclude='*/drivers/'{gpu,media,scsi,infiniband,usb,iio,staging,net/ethernet,net/wireless}
depmod "$version"

mkdir -p initrd/{dev,new}
cd initrd
cp /bin/busybox .
echo '#!/busybox sh' >init
modprobe -S "$version" -a --show-depends virtio_pci virtio_blk crc32c_generic ext4 |
  awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r module; do
    name=$(basename "$module" .xz)
    if [[ $module == *.xz ]]; then busybox xzcat "$module"; else cat "$module"; fi >"$name"
    echo "/busybox insmod /$name" >>init
  done
cat >>init <<'END'
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /new
exec /busybox switch_root /new /sbin/init
END
chmod +x init
find . | busybox cpio -o -H newc >/boot/initrd

mkdir /share
cat >/etc/systemd/system/job.service <<'END'
[Unit]
SuccessAction=reboot
FailureAction=reboot
[Service]
Environment=HOME=/root
WorkingDirectory=/root
ExecStartPre=modprobe -a 9pnet_virtio 9p
ExecStartPre=mount -t 9p -o trans=virtio,msize=512000 share /share
ExecStart=bash -o pipefail -c 'bash /share/inside/${JOB}.sh |& cat >/dev/ttyS1 && touch /share/${JOB}.passed'
OOMPolicy=continue
IgnoreSIGPIPE=no
END
ln -s ../job.service /etc/systemd/system/multi-user.target.wants/
systemctl mask serial-getty@ttyS0.service getty.target apt-daily.timer apt-daily-upgrade.timer ldconfig.service
echo guest >/etc/hostname
printf '127.0.0.1 localhost\n127.0.1.1 guest\n' >/etc/hosts
echo 'nameserver 127.0.0.1' >/etc/resolv.conf
rm -rf /usr/sbin/policy-rc.d /tmp/*
