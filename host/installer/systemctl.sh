#!/bin/sh
# Stands in for systemctl during a shielded installation, and so also serves deb-systemd-invoke, invoke-rc.d, service and
# needrestart. It puts off the restart of a shielded unit, whose refusal would fail the caller. A stop ends the maintainer script,
# which could ignore a refusal and change the data of the running service. The installation is then repeated with the service stopped.
set -f
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# Kills the processes between dpkg and this one, from the top. A caller that dpkg has not started, such as a hook of apt, is spared.
end_script() {
	pid=$PPID callers=
	while [ "${pid:-0}" -gt 1 ]; do
		if [ "$(cat "/proc/$pid/comm")" = dpkg ]; then
			echo "Theseus ends this script, and repeats it once$1 has stopped." >&2
			kill -KILL $callers
			return
		fi
		callers="$pid $callers"
		pid=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$pid/status")
	done
}

verb=
for word; do
	case $word in
	--user | --global | --root* | --machine* | --host* | -M* | -H*) exec systemctl "$@" ;;
	stop | restart | try-restart | condrestart | force-reload | *reload-or-*restart) verb=${verb:-$word} ;;
	esac
done
[ -n "$verb" ] || exec systemctl "$@"

after_verb= postponed= others=
for word; do
	shift
	if [ -z "$after_verb" ] || [ "$word" != "${word#-}" ]; then
		[ "$word" != "$verb" ] || after_verb=1
		set -- "$@" "$word"
		continue
	fi
	shielded= rest=
	for unit in $(systemctl show --property Id --value -- "$word"); do # the word may be an alias or a pattern
		if [ -e "/run/systemd/system/$unit.d/zz-theseus-shield.conf" ] && touch "${0%/*}/../postponed/$unit"; then
			shielded="$shielded $unit"
		else
			rest="$rest $unit"
		fi
	done
	if [ -n "$shielded" ] && [ "$verb" = stop ]; then
		printf '%s\n' $shielded >>"${0%/*}/../refused"
		end_script "$shielded"
	fi
	if [ -z "$shielded" ] || [ "$verb" = stop ]; then
		set -- "$@" "$word"
		others=1
	else
		set -- "$@" $rest
		postponed=$postponed$shielded
		others=$others$rest
	fi
done
[ -z "$postponed" ] || echo "Theseus restarts$postponed after the installation." >&2
[ -z "$postponed" ] || [ -n "$others" ] || exit 0
exec systemctl "$@"
