//go:build thorough

package e2e

import (
	"testing"
)

func TestUnits_FailureDuringSoak(t *testing.T) {
	t.Parallel()
	newUnitHost(t).runCases([]unitCase{
		{"a death", `app [Service] Restart=always RestartSec=0; stage; soaking; systemctl kill -s KILL app; await 'status | grep -q "^n1 *reverted"'; status`,
			[]string{"app became unhealthy during the soak: it has died, and systemd has restarted it"}},
		{"a slow start on purpose", `stage; soaking; touch /run/slow; systemctl restart app; await 'theseus service list -o json | grep -q "healthy failed"'
			theseus system upgrade complete || true; rm /run/slow; healthy; theseus system upgrade complete; outcome`,
			[]string{"app on n1: healthy failed (exit status 1): fix the cause, roll back, or complete anyway", upgradeEnded}},
		{"a dependent keeps dying", `unit worker.service PartOf=app.service StartLimitIntervalSec=0 [Service] Restart=always RestartSec=0 'ExecStart=/bin/sh -c "until [ -e /run/gate ]; do sleep 0.05; done; echo no queue; sleep 1; exit 1"'
			systemctl start worker; stage; soaking; touch /run/gate; await 'status | grep -q "during the soak"'; rm /run/gate; await 'status | grep -q "^n1 *reverted"'; status`,
			[]string{"although that unit was running until it was stopped together with app", "log worker.service: no queue"}},
		{"a dependent exits", `unit worker.service PartOf=app.service [Service] 'ExecStart=/bin/sh -c "until rm /run/gate; do sleep 0.05; done 2>/dev/null"'
			systemctl start worker; stage; soaking; touch /run/gate; await 'status | grep -q "^n1 *reverted"'; status; states worker`,
			[]string{"worker.service is inactive, although that unit was running until it was stopped together with app", "worker=active"}},
		// The probes are slow before the stop, so they are allowed just as much time after the stop.
		{"the probes ask another host", `stage '' 'healthy: test ! -e /run/app || sleep 4' 'probe-timeout: 5m'; begin; outcome`,
			[]string{"the healthy command succeeds while app.service is stopped", "the files of app 1.0.0 are unchanged"}},
		{"the wrapper runs another copy", `cp -r dist /srv/copy; app [Service] ExecStart= 'ExecStart=/bin/sh -c "! grep -q stray /opt/app/run || exec /srv/copy/bin/app /opt/app/run; exec /opt/app/bin/app /opt/app/run"'
			stage ': stray'; begin; outcome`, []string{"runs /srv/copy/bin/app in app.service, which is another copy of /opt/app/bin/app", reverted}},
		{"the stop ends no process", `app [Service] KillMode=none ExecStop=/bin/true; main=$(systemctl show app -p MainPID --value); stage; begin; outcome; kill $main`,
			[]string{"still runs, which KillMode= or SendSIGKILL= allows", "the files of app 1.0.0 are unchanged"}},
	})
}

func TestUnits_ProblemsAfterUpgradeAreReported(t *testing.T) {
	t.Parallel()
	newUnitHost(t).runCases([]unitCase{
		{"verify", `theseus system upgrade verify >/dev/null && echo sound; app [Service] EnvironmentFile=/etc/gone; theseus system upgrade verify -o table || echo "exit $?"`,
			[]string{"sound", "EnvironmentFile=/etc/gone is missing", "exit 6"}},
		{"a repeated command", `stage; begin; outcome; theseus system upgrade app.zip >/dev/null && echo sound
			rm /run/app/version; await 'theseus service list -o json | grep -q "healthy failed"'; theseus system upgrade app.zip || echo "exit $?"; systemctl restart app; healthy
			mv /opt/app /opt/link; cp -rL /opt/link /opt/app; await 'theseus service list -o json | grep -q "no longer a link"'; theseus system upgrade app.zip || true; rm -r /opt/app; mv /opt/link /opt/app
			await '! theseus service list -o json | grep -q "no longer a link"'`,
			[]string{"sound", "app on n1 has a problem now: healthy failed", "exit 6", "has a problem now: /opt/app is no longer a link"}},
		{"a rollback with a replaced link", `stage; soaking; mv /opt/app /opt/link; cp -rL /opt/link /opt/app; : >/run/starts
			theseus system upgrade rollback || true; echo "$(wc -l </run/starts) starts"; rm -r /opt/app; mv /opt/link /opt/app; theseus system upgrade rollback`,
			[]string{"was not reverted", "/opt/app is no longer a link", "0 starts", "rolled back to 1.0.0"}},
		{"a rollback after a reboot", `other byhand PartOf=app.service; other booted PartOf=app.service; other boot Wants=booted.service; stage; soaking
			sed -i 's/"boot": *"[^"]*"/"boot":"another"/' /usr/lib/theseus-services/app/state.json; systemctl stop byhand booted; theseus system upgrade rollback; states byhand booted`,
			[]string{"byhand=inactive booted=active"}},
		{"a rollback with an added file", `stage; soaking; touch /opt/app/plugin; theseus system upgrade rollback || true; systemctl stop app; theseus system upgrade rollback`,
			[]string{"was not reverted", "/opt/app/plugin was added", "rolled back to 1.0.0"}},
		{"a failed restart names the dependents", `other needs Requires=app.service After=app.service; app [Service] 'ExecStartPre=/bin/sh -c "test ! -e /run/gate"'; touch /run/gate
			theseus service restart app || true`, []string{"also start the units that were stopped with it: needs.service"}},
		{"a restart whose probes ask another host", `stage '' 'healthy: test -e /run/elsewhere && { test ! -e /run/app || sleep 4; } || test -s /run/app/version' 'probe-timeout: 5m'; begin; outcome
			touch /run/elsewhere; theseus service restart app --probation 0s || true; rm /run/elsewhere`, []string{"the healthy command succeeds while app.service is stopped"}},
	})
}
