# For service_units_test.go. The service is a copy of the shell, which runs the script beside it.

export THESEUS_ENDPOINT=https://127.0.0.1:8092 THESEUS_CA_CERT=/var/lib/theseus/tls/ca.pem
[ ! -e /var/lib/theseus/admin-password ] || export THESEUS_KEY="admin:$(cat /var/lib/theseus/admin-password)"

await() { until eval "$1" >/dev/null 2>&1; do sleep 0.2; done; }

# unit NAME LINE...: writes a unit or a drop-in that the next reset removes.
unit() {
	mkdir -p "$(dirname "/run/units/$1")"
	echo "$1" >>/run/added
	printf '%s\n' '[Unit]' "${@:2}" >"/run/units/$1"
	systemctl daemon-reload
}
app() { unit app.service.d/case.conf "$@"; }
# other NAME LINE...: starts another service.
other() {
	unit "$1.service" "${@:2}" '[Service]' 'ExecStart=/bin/sleep infinity'
	systemctl start "$1"
}
states() { for name; do echo -n "$name=$(systemctl is-active "$name" || true) "; done; }

# files VERSION [FIRST LINE OF THE SCRIPT]
files() {
	mkdir -p dist/bin
	cp /bin/dash dist/bin/app
	echo "$1" >dist/version
	cat >dist/run <<-END
		echo $(date +%N) >>/run/starts
		${2-}
		while [ -e /run/slow ]; do sleep 0.05; done
		echo $1 >/run/app/version
		sleep infinity & wait
	END
}

# build [FIRST LINE OF THE SCRIPT [MANIFEST LINE...]]: builds a patch of the same version.
build() {
	files 1.0.0 "${1-}"
	printf '%s\n' 'name: app' 'version: 1.0.0' 'unit: app.service' 'files: {/opt/app: dist}' "${@:2}" >app.yaml
	grep -q ^running-version: app.yaml || echo 'running-version: cat /run/app/version' >>app.yaml
	grep -q ^healthy: app.yaml || echo 'healthy: test -s /run/app/version' >>app.yaml
	theseus package build app.yaml --key release.key -o app.zip >/dev/null 2>&1
}
stage() { build "$@" && theseus system upgrade stage app.zip >/run/said 2>&1 || cat /run/said; }
findings() { theseus system upgrade check -o table "$@" && echo 'exit 0' || echo "exit $?"; }
begin() { : >/run/starts; theseus system upgrade start --probation 0s --soak 0s "$@" >/dev/null; }
status() { theseus system upgrade status -o table; }
outcome() { await 'status | grep -Eq "^status +(failed|finished, completed)"' && status; }
soaking() { begin --soak 1h && await 'status | grep -q "^status *finished"'; }
healthy() { await 'theseus service list -o json | grep -q "\"Healthy\": *true"'; }
runs_current() { readlink "/proc/$(systemctl show app -p MainPID --value)/exe" | grep -q "/$(readlink /usr/lib/theseus-services/app/current)/" && echo 'runs the current tree'; }

reset() {
	theseus system upgrade unstage >/dev/null 2>&1 || true
	touch /run/added
	for name in $(grep -v / /run/added); do systemctl stop "$name" 2>/dev/null || true; done
	(cd /run/units && xargs rm -f </run/added)
	rm -f /run/added /run/slow /run/gate /run/stopped
	systemctl daemon-reload
	systemctl reset-failed
	systemctl start app
	healthy
}

setup() {
	id theseus || useradd --system theseus
	mkdir -p /opt/theseus/bin /usr/lib/theseus /etc/theseus/services /run/systemd/journal
	rm -f /usr/bin/theseus /usr/lib/theseus/theseusd
	ln -s "$PWD/theseus" /usr/bin
	cp "$1" /usr/lib/theseus/theseusd
	install -o theseus theseusd /opt/theseus/bin && chown theseus /opt/theseus/bin
	printf '%s\n' 'name: n1' 'advertise: 127.0.0.1' "trusted-key: [$PWD/release.key.pub]" >/etc/theseus/config.yaml
	(umask 077 && echo DB_PASSWORD=tiger-lily-42 >/etc/theseus/services/app.env)
	files 1.0.0 && cp -r dist /opt/app
	systemctl start systemd-journald app theseusd
	await 'test -s /run/app/version'
	build && theseus service adopt app.zip --trusted-key release.key.pub --yes
	systemctl start theseus-service-helper.socket
	export THESEUS_KEY="admin:$(cat /var/lib/theseus/admin-password)"
	healthy
}
