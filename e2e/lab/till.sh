#!/bin/sh -e
# A light service whose database is the directory /share/db, with its migration commands. See host_till.go.
#
# The commands catch broken rules themselves, with locks that end with their processes: an instance shares the lock
# "data", and a check shares the lock "attempt". A migration and an undo need both for themselves.
PATH=$PATH:/usr/local/bin
. "$(dirname "$0")/release" # VERSION, SCHEMA and FAULT
db=/share/db

violation() { echo "$(hostname) $1" >>/share/violations; }
put() { echo "$2" >"$1.$$"; mv "$1.$$" "$1"; }

# exclusive COMMAND takes both locks.
exclusive() {
	exec 8>/share/attempt.lock 9>/share/data.lock
	flock --nonblock 8 || violation "$1 began beside another attempt or check"
	flock --nonblock 9 || violation "$1 began beside an instance"
}

# fails NAME reports whether the test wants this command to fail.
fails() { [ -e "/share/fail-$1" ] || [ -e "/share/fail-$1-$(hostname)" ]; }

# open UNIT shares the data.
open() {
	exec 9>/share/data.lock
	flock --nonblock --shared 9 || violation "$1 $VERSION started beside a migration or an undo"
	trap "echo $(hostname) $1-stop >>/share/events; exit 0" TERM # the signal would also reach a child
	event "$1-start"
}

# write UNIT adds a row every 200 ms, and acknowledges it.
write() {
	mkdir -p "/run/$1"
	put "/run/$1/version" "$VERSION"
	read -r id </proc/sys/kernel/random/uuid
	n=0
	while :; do
		read -r found <$db/schema
		[ "$found" = "$SCHEMA" ] || { violation "$1 $VERSION ran on the schema $found"; exit 1; }
		n=$((n + 1))
		echo "$id-$n" >>$db/rows
		echo "$id-$n" >>/share/acknowledged
		sleep 0.2 9>&- &
		wait $! || true
	done
}

case $1 in
serve) # /share/next names the gate of the next start
	open till
	read -r next </share/next
	gate "$next" 9>&- || true
	[ "$FAULT" != exits ] && ! fails start || exit 1
	[ "$FAULT" != converts ] || put $db/schema "$SCHEMA"
	[ "$next" != first ] || put /share/next others
	write till ;;
work)
	open "$2"
	write "$2" ;;
job) # one write, on any schema
	read -r id </proc/sys/kernel/random/uuid
	echo "$id" >>$db/rows
	echo "$id" >>/share/acknowledged ;;
healthy)
	[ -e "/run/$2/version" ] && ! fails "healthy-$VERSION" ;;
hook)
	event "$2"
	gate "$2"
	! fails "$2" ;;
backup) # after a migration, it is the copy of a rollback
	case $(cat $db/schema) in half | "${THESEUS_VERSION%%.*}") name=copy ;; *) name=backup ;; esac
	event $name
	gate $name
	! fails $name || exit 1
	cp $db/schema $db/rows "$THESEUS_BACKUP" ;;
migrated)
	exec 8>/share/attempt.lock
	flock --nonblock --shared 8 || violation "a check began beside an attempt"
	[ "$(cat $db/schema)" = "$SCHEMA" ] ;;
migrate)
	exclusive "a migration"
	event migrate
	put $db/schema half
	echo progress 1 2
	gate migrate
	[ "$FAULT" != breaks ] && ! fails migrate || { echo "no such column"; exit 1; }
	put $db/schema "$SCHEMA"
	put /share/next first ;;
undo)
	exclusive "an undo"
	event undo
	put $db/schema half
	gate undo
	! fails undo || { echo "cannot restore"; exit 1; }
	cp "$THESEUS_BACKUP/rows" "$THESEUS_BACKUP/schema" $db
	put /share/next return ;;
esac
