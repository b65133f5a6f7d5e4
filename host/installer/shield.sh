# Raises or lifts the shield of an installation: shield.sh raise|lift, in the directory of the patch.
name=zz-theseus-shield.conf

shuts_down() { [ "$(systemctl is-system-running)" = stopping ]; }

# apt outlives the script of the installation if only that is ended, as by `systemctl stop theseus-patch`.
apt_runs() {
	for file in $(grep -ls '/system.slice/theseus-patch.service$' /proc/[0-9]*/cgroup); do
		grep -qsx -e apt-get -e dpkg "${file%cgroup}comm" && return
	done
	return 1
}

if [ "$1" = lift ]; then
	set -- /run/systemd/system/*.d/$name
	[ -e "$1" ] || exit 0
	while apt_runs && ! shuts_down; do sleep 1; done
	rm -f "$@"
	shuts_down || systemctl daemon-reload
	exit
fi

set -ef
units=$(cat shield/wanted)
for unit in $units; do
	mkdir -p "/run/systemd/system/$unit.d"
	cat >"/run/systemd/system/$unit.d/$name" <<END
# Theseus keeps this unit running until theseus-patch.service has installed the updates.
# To stop it earlier, delete this file and run: systemctl daemon-reload
[Unit]
RefuseManualStop=yes
END
done
systemctl daemon-reload
for unit in $units; do
	case $(systemctl show --property LoadState,RefuseManualStop -- "$unit") in
	*RefuseManualStop=yes* | *LoadState=not-found*) ;;
	*) echo "E: systemd does not apply RefuseManualStop=yes to $unit"; exit 1 ;;
	esac
done

# apt gives the maintainer scripts a PATH of its own.
eval "$(apt-config shell scripts DPkg::Path)"
echo "DPkg::Path \"$PWD/shield/bin:${scripts:-$PATH}\";" >shield/apt.conf
