# Builds the file "releases", and a directory for each BootVariant. That holds the file "disk", and a tree for each KernelFault.
set -euo pipefail
unset TMPDIR # it does not exist in the chroot
read -r old new < <(apt-cache pkgnames linux-image-6.1. | sed -n 's/^linux-image-\(.*-cloud-amd64\)$/\1/p' | sort -V | tail -2 | xargs)
[ -n "$new" ] || { echo "apt does not offer two kernels of Debian 12: run apt-get update" >&2; exit 1; }
echo "$old $new" >releases

put() { install -D -m "${2:-644}" /dev/stdin "$1"; }
echo MODULES=list | put early/etc/initramfs-tools/conf.d/small
printf 'virtio_pci\nvirtio_blk\n' | put early/usr/share/initramfs-tools/modules.d/disk
mmdebstrap --quiet --variant=minbase --essential-hook='cp -R early/. "$1"' \
	--include=systemd-sysv,dbus,procps,udev,openssh-server,libpam-systemd,lvm2,dosfstools,zstd,initramfs-tools,dracut-core \
	--include="grub-pc-bin,grub2-common,grub-efi-amd64-signed,shim-signed,linux-image-$old,linux-image-$new" bookworm root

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

# The user of VirtualHost.LogIn.
chroot root useradd --create-home --password '*' admin
chroot root ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
put root/home/admin/.ssh/authorized_keys <root/root/.ssh/id_ed25519.pub

# overlay TREE FILE replaces a file in the tree's initrd with its input.
overlay() {
	put "root/tmp/$2" 755
	echo "$2" | chroot root sh -c 'cd /tmp; cpio --quiet -o -H newc | zstd' >>"$1/boot/initrd.img-$new"
}

# take_kernel ROOT VARIANT moves the new kernel from a root to the trees of a variant.
take_kernel() {
	modules=$(chroot "$1" modprobe --set-version "$new" --show-depends --all \
		virtio_{pci,blk,net} vfat nls_{ascii,cp437} dm_mod autofs4 efivarfs | awk '$1 == "insmod" { print "." $2 }' | sort -u)
	mkdir -p "$2/good"
	(cd "$1"; cp --parents $modules lib/modules/"$new"/modules.* boot/{vmlinuz,initrd.img}-"$new" "../$2/good")
	chroot "$1" dpkg --purge "linux-image-$new"
	for fault in panics no-disk no-network no-vfat unloadable; do cp -R "$2/good" "$2/$fault"; done
	printf '#!/bin/sh\nexit 1\n' | overlay "$2/panics" init
	overlay "$2/no-disk" "usr/lib/modules/$new/kernel/drivers/block/virtio_blk.ko" </dev/null
	find "$2/no-network" -name virtio_net.ko -delete
	find "$2/no-vfat" -name vfat.ko -delete
	echo damaged >"$2/unloadable/boot/vmlinuz-$new"
}

# GRUB is installed from inside, where it sees no disk of this machine.
put root/first-boot 755 <<'END'
#!/bin/sh
export PATH=/usr/sbin:/usr/bin DM_DISABLE_UDEV=1
bios() { mkfs.vfat /dev/vda2 && grub-install --target=i386-pc /dev/vda && update-grub; }
uefi() {
	modprobe dm_mod && vgcreate --dataalignment 1M lab /dev/vdb1 && lvcreate --zero n --wipesignatures n --name root --size 3G lab &&
		mount /dev/lab/root /mnt && mkfs.vfat /dev/vdb2 && mount /dev/vdb2 /mnt/boot/efi &&
		mount --bind /dev /mnt/dev && mount --bind /proc /mnt/proc && mount --bind /sys /mnt/sys &&
		chroot /mnt grub-install --target=x86_64-efi --uefi-secure-boot --force-extra-removable --no-nvram &&
		chroot /mnt update-grub && umount --recursive /mnt
}
$firmware && echo GRUB-READY
mount -o remount,ro /
reboot -ff
END

# first_boot FIRMWARE DISK... runs that script from the first disk.
first_boot() {
	$QEMU -nic none -no-reboot -serial file:console $(printf ' -drive format=raw,if=virtio,file=%s' "${@:2}") \
		-kernel "root/boot/vmlinuz-$old" -initrd "root/boot/initrd.img-$old" \
		-append "root=/dev/vda1 rw console=ttyS0 quiet no_timer_check norandmaps cryptomgr.notests panic=1 init=/first-boot firmware=$1"
	grep -q GRUB-READY console || { tail console >&2; exit 1; }
}

# bios_disk VARIANT leaves the third partition free.
bios_disk() {
	truncate -s 4G "$1/disk"
	printf '2048,3G,L,*\n,32M,U\n,,V\n' | sfdisk --quiet "$1/disk"
	mke2fs -q -F -t ext4 -d root -E offset=$((1 << 20)) "$1/disk" 3G
	first_boot bios "$1/disk"
}

cp -a root uefi-root
take_kernel root bios
cp -R bios initrdless
bios_disk bios

# Initrdless: a filter gives Debian's entries two branches, and a unit clears the flag that chooses between them.
chmod -x root/etc/grub.d/10_linux
put root/etc/grub.d/10_initrdless 755 <<'END'
#!/bin/sh
echo 'function initrdfail { set initrdfail=1; save_env initrdfail; }'
sh -e /etc/grub.d/10_linux | awk '
	$1 == "linux" { linux = $0; print "\tif [ \"${initrdfail}\" = 1 ]; then" }
	{ print }
	$1 == "initrd" { print "\telse\n" linux " panic=-1\n\tfi\n\tinitrdfail" }'
END
put root/etc/systemd/system/lab-booted.service <<'END'
[Unit]
Before=theseusd.service
[Service]
Type=oneshot
ExecStart=grub-editenv - unset initrdfail
ExecStart=sync
[Install]
WantedBy=multi-user.target
END
chroot root systemctl --quiet enable lab-booted
bios_disk initrdless

# SecureBoot: dracut replaces initramfs-tools. The file system is written where LVM will put its first volume.
put uefi-root/etc/dracut.conf.d/small.conf <<'END'
hostonly=no
compress="zstd -3"
dracutmodules+=" base systemd systemd-initrd dracut-systemd udev-rules kernel-modules rootfs-block fs-lib dm lvm "
drivers+=" virtio_pci virtio_blk dm_mod "
END
(cd uefi-root/tmp; apt-get download -qq -o APT::Sandbox::User=root dracut)
unshare --mount --pid --fork --root uefi-root sh -ec 'mount -t proc proc /proc
	dpkg --purge --force-depends initramfs-tools; rm /boot/initrd.img-*; dpkg --install /tmp/dracut_*.deb'
sed -i 's,^/dev/vda1,/dev/mapper/lab-root,' uefi-root/etc/fstab
put uefi-root/etc/default/grub.d/uefi.cfg <<'END'
GRUB_TERMINAL=console
GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX rd.lvm.lv=lab/root rd.retry=20"
END
take_kernel uefi-root secure-boot
truncate -s 4G secure-boot/disk
printf 'label: gpt\n2048,3200M,V\n,32M,U\n' | sfdisk --quiet secure-boot/disk
mke2fs -q -F -t ext4 -d uefi-root -E offset=$((2 << 20)) secure-boot/disk 3G
first_boot uefi bios/disk,snapshot=on secure-boot/disk

rm -rf --one-file-system root uefi-root early
