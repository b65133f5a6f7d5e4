# Builds a VirtualImage in the current directory: the files "disk" and "releases", and a tree for each KernelFault.
set -euo pipefail
unset TMPDIR # it does not exist in the chroot
read -r old new < <(apt-cache pkgnames linux-image-6.1. | sed -n 's/^linux-image-\(.*-cloud-amd64\)$/\1/p' | sort -V | tail -2 | xargs)
[ -n "$new" ] || { echo "apt does not offer two kernels of Debian 12: run apt-get update" >&2; exit 1; }
echo "$old $new" >releases

put() { install -D -m "${2:-644}" /dev/stdin "$1"; }
echo MODULES=list | put early/etc/initramfs-tools/conf.d/small
printf 'virtio_pci\nvirtio_blk\n' | put early/usr/share/initramfs-tools/modules.d/disk
mmdebstrap --quiet --variant=minbase --essential-hook='cp -R early/. "$1"' \
	--include="systemd-sysv,dbus,procps,udev,grub-pc-bin,grub2-common,lvm2,dosfstools,zstd,linux-image-$old,linux-image-$new" bookworm root

# The new kernel moves out of the root.
modules=$(chroot root modprobe --set-version "$new" --show-depends --all virtio_{pci,blk,net} vfat nls_{ascii,cp437} dm_mod autofs4 |
	awk '$1 == "insmod" { print "." $2 }' | sort -u)
mkdir good
(cd root; cp --parents $modules lib/modules/"$new"/modules.* boot/{vmlinuz,initrd.img}-"$new" ../good)
chroot root dpkg --purge "linux-image-$new"
for fault in panics no-disk no-network no-vfat unloadable; do cp -R good $fault; done
# overlay TREE FILE replaces a file in the tree's initrd with its input.
overlay() {
	put "root/tmp/$2" 755
	echo "$2" | chroot root sh -c 'cd /tmp; cpio --quiet -o -H newc | zstd' >>"$1/boot/initrd.img-$new"
}
printf '#!/bin/sh\nexit 1\n' | overlay panics init
overlay no-disk "usr/lib/modules/$new/kernel/drivers/block/virtio_blk.ko" </dev/null
find no-network -name virtio_net.ko -delete
find no-vfat -name vfat.ko -delete
echo damaged >"unloadable/boot/vmlinuz-$new"

printf 'Package: linux-image-lab\nVersion: 0\nArchitecture: all\nMaintainer: Nobody\nDescription: the newest kernel\n' |
	put root/tmp/meta/DEBIAN/control
chroot root sh -ec 'cd /tmp; dpkg-deb --build meta; dpkg --install meta.deb; rm -r /tmp/*'

mkdir root/share root/boot/efi
echo vm >root/etc/hostname
echo '127.0.0.1 localhost vm' >root/etc/hosts
: >root/etc/resolv.conf
: >root/etc/apt/sources.list
printf '/dev/vda1 / ext4 defaults 0 0\n/dev/vda2 /boot/efi vfat defaults 0 0\n' >root/etc/fstab
printf '[Match]\nName=eth0\n[Network]\nAddress=192.0.2.200/24\n' >root/etc/systemd/network/lab.network
rm root/etc/grub.d/{05,20,30}_*
# With fixed addresses qemu reuses its translations, so that programs start twice as fast.
put root/etc/default/grub <<'END'
GRUB_TIMEOUT=0
GRUB_DISTRIBUTOR=Debian
GRUB_CMDLINE_LINUX="console=ttyS0 net.ifnames=0 mitigations=off no_timer_check norandmaps nokaslr cryptomgr.notests quiet"
GRUB_TERMINAL=serial
GRUB_SERIAL_COMMAND=serial
END

# The other end of VirtualHost.Run. Under emulation, ssh would cost seconds for each call.
printf '[Socket]\nListenStream=23\nAccept=yes\n[Install]\nWantedBy=sockets.target\n' >root/etc/systemd/system/lab-shell.socket
printf '[Service]\nExecStart=-/usr/local/sbin/lab-shell\nStandardInput=socket\n' >root/etc/systemd/system/lab-shell@.service
put root/usr/local/sbin/lab-shell 755 <<'END'
#!/bin/bash
read -rd '' script
HOME=/root bash --norc -euo pipefail -c "cd; $script"
printf '\0%d' $?
END
chroot root systemctl --quiet enable systemd-networkd lab-shell.socket
chroot root systemctl --quiet mask {apt-daily,apt-daily-upgrade,dpkg-db-backup,fstrim,e2scrub_all}.timer e2scrub_reap getty.target \
	systemd-networkd-wait-online modprobe@.service lvm2-monitor

# GRUB is installed from inside, where it sees no disk of this machine. The third partition is free.
put root/first-boot 755 <<'END'
#!/bin/sh
export PATH=/usr/sbin:/usr/bin
mkfs.vfat /dev/vda2 && grub-install /dev/vda && update-grub && echo GRUB-READY
mount -o remount,ro /
reboot -ff
END
truncate -s 4G disk
printf '2048,3G,L,*\n,32M,U\n,,V\n' | sfdisk --quiet disk
mke2fs -q -F -t ext4 -d root -E offset=1048576 disk 3G
$QEMU -nic none -no-reboot -serial file:console -drive file=disk,format=raw,if=virtio -kernel "root/boot/vmlinuz-$old" \
	-initrd "root/boot/initrd.img-$old" -append 'root=/dev/vda1 rw console=ttyS0 quiet no_timer_check panic=1 init=/first-boot'
grep -q GRUB-READY console || { tail console >&2; exit 1; }
rm -rf --one-file-system root early
