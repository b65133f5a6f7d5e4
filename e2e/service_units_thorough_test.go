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

func TestUnits_Findings(t *testing.T) {
	t.Parallel()
	refusal := func(name, script string, want ...string) unitCase {
		return unitCase{name, script + "; stage; findings", append(want, "exit 6")}
	}
	newUnitHost(t).runCases([]unitCase{
		{"none", "stage; findings", []string{"exit 0"}},
		refusal("RefuseManualStop", `app RefuseManualStop=yes`, "app.service has RefuseManualStop=yes"),
		refusal("RefuseManualStart", `other part PartOf=app.service; unit part.service.d/refuse.conf RefuseManualStart=yes`, "part.service, which stops with app.service, has RefuseManualStart=yes"),
		refusal("masked", `other part PartOf=app.service; app PropagatesStopTo=part.service; ln -sf /dev/null /run/units/part.service; systemctl daemon-reload`, "is masked"),
		refusal("transient", `systemd-run -q -u job -p PartOf=app.service sleep infinity; echo job.service >>/run/added`, "job.service, which stops with app.service, is transient"),
		refusal("Upholds", `other keeper Upholds=app.service`, "keeper.service has Upholds=app.service"),
		refusal("SuccessAction", `app SuccessAction=exit`, "has SuccessAction=exit"),
		refusal("KillMode", `app [Service] KillMode=none`, "stopping it leaves its processes running"),
		refusal("the member depends on it", `unit theseusd.service.d/case.conf Requires=app.service`, "theseusd.service, which stops with app.service, performs the upgrade"),
		refusal("Requires", `app Requires=gone.service`, "it needs gone.service, which is not-found"),
		refusal("Requisite", `other off; systemctl stop off; app Requisite=off.service`, "Requisite=off.service, which is not active"),
		refusal("EnvironmentFile", `app [Service] EnvironmentFile=/etc/gone EnvironmentFile=-/etc/optional`, "EnvironmentFile=/etc/gone is missing", "!optional"),
		refusal("ExecStartPre", `app [Service] ExecStartPre=/bin/gone ExecStartPre=-/bin/optional`, "its program /bin/gone is missing", "!optional"),
		refusal("Condition", `app ConditionPathExists=/etc/gone ConditionPathExists=/etc`, "its conditions are not met (ConditionPathExists=/etc/gone)"),
		refusal("ExecStart names another copy", `cp -r dist /srv/copy; app [Service] ExecStart= 'ExecStart=/srv/copy/bin/app /opt/app/run'`,
			"app.service starts /srv/copy/bin/app, which is another copy of /opt/app/bin/app"),
		{"FailureAction", `app FailureAction=exit; stage; findings; findings --ignore unit`, []string{"has FailureAction=exit", "--ignore unit", "exit 6", "exit 0"}},
		refusal("StartLimitAction", `app StartLimitAction=exit`, "has StartLimitAction=exit"),
		refusal("OnSuccess", `app OnSuccess=standby.service`, "has OnSuccess=standby.service"),
		refusal("NeedDaemonReload", `app; touch -d +1hour /run/units/app.service.d/case.conf`, "systemctl daemon-reload"),
		refusal("a second unit runs the files", `unit twin.service [Service] Type=exec 'ExecStart=/opt/app/bin/app -c "sleep infinity; :"'; systemctl start twin`, "twin.service also runs its files"),
		refusal("a second unit runs a script of the files", `unit job.service [Service] Type=exec 'ExecStart=/bin/sh /opt/app/job.sh'; mkfifo /run/never; echo 'read -r _ </run/never' >/opt/app/job.sh
			systemctl start job; await 'ls -l /proc/$(systemctl show job -p MainPID --value)/fd | grep job.sh'; rm /opt/app/job.sh`, "job.service also runs its files"),
		{"a second instance outside the unit", `stage; mkfifo /run/stray; /opt/app/bin/app -c 'echo >/run/stray; read -r _ </run/stray' & read -r _ </run/stray; findings; kill $!`,
			[]string{"/opt/app/bin/app outside app.service", "exit 6"}},
		{"the unit's secrets in its log", `app [Service] Environment=API_SECRET=sesame-77; stage 'echo "bad $API_SECRET" >&2; exit 3'; begin; outcome`,
			[]string{"bad ***", "!sesame-77"}},
		{"the unit's environment", `mkdir -p /run/env; echo 'B="from a file"' >/run/env/a; echo B=hidden >/run/env/.b
			echo API_SECRET=sesame-77 >/run/env/c; systemctl set-environment M=manager
			app [Service] 'Environment=A=%N B=unit C=gone' 'EnvironmentFile=/run/env/*' EnvironmentFile=-/etc/optional UnsetEnvironment=C
			systemctl restart app; healthy; shown='$A/$B/$C/$M/$RUNTIME_DIRECTORY/$API_SECRET'
			xargs -0 -a /proc/$(systemctl show app -p MainPID --value)/environ sh -c 'env -i "$@" sh -c "echo unit=$0"' "$shown" | sed s/sesame-77/S/
			stage '' 'unit-environment: true' "safe-to-stop: echo command=$shown; false"; findings; systemctl unset-environment M`,
			[]string{"unit=app/from a file//manager//run/app/S", "command=app/from a file//manager//run/app/***", "!sesame-77"}},
		{"a typo in healthy", `stage '' 'healthy: tets -s /run/app/version'; findings`, []string{"with the new manifest, healthy failed (exit status 127)", "exit 6"}},
		{"a typo in before-rollback", `stage '' 'before-rollback: test -e /x || rmm /y'; findings`, []string{"before-rollback calls rmm, which is not found on this host for the user root", "exit 6"}},
		{"safe-to-stop", `stage '' 'safe-to-stop: echo the last standby; false'; findings`, []string{"cannot spare this instance now", "the last standby", "exit 6"}},
		refusal("the unit runs none of the files", `app [Service] ExecStart= 'ExecStart=/bin/sh -c "echo 1.0.0 >/run/app/version; exec sleep infinity"'; systemctl restart app; healthy`,
			"app.service runs none of the adopted files"),
	})
}
