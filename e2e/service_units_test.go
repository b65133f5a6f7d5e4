package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// These tests verify docs/reference/service-units.md, on a host with systemd and no bus daemon. The member
// and the root helper run from the shipped units.

// unitCase is a script that uses the functions in testdata/units, and the texts expected in its output.
type unitCase struct {
	name, script string
	want         []string
}

func newUnitHost(t *testing.T) operator {
	dir := must[string](t)(os.MkdirTemp("/opt", "theseus-e2e-"))
	check(t, after.Include(dir))
	t.Cleanup(func() { os.RemoveAll(dir) })
	check(t, os.Chmod(dir, 0o755))
	for name, from := range map[string]string{
		"theseus": cli(t), "theseusd": binaries(t, v100) + "/theseusd", "helper": binaries(t, v100) + "/theseusd",
		"release.key": key(t, "release"), "release.key.pub": key(t, "release") + ".pub", "functions": "testdata/units/functions.sh",
	} {
		check(t, lab.CopyFile(from, filepath.Join(dir, name)))
	}
	m, err := lab.BootAlone(testContext(t), t.TempDir(), dir, map[string]string{
		"theseusd.service":               shippedFile(t, "docs/systemd/theseusd.service") + "[Service]\nTimeoutStartSec=infinity\nWatchdogSec=0\n",
		"theseus-service-helper.socket":  shippedFile(t, "deploy/package/theseus-service-helper.socket"),
		"theseus-service-helper.service": shippedFile(t, "deploy/package/theseus-service-helper.service"),
		"systemd-journald.service":       "[Service]\nType=notify\nExecStart=/lib/systemd/systemd-journald\nStandardOutput=null\n",
		"app.service":                    "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/opt/app/bin/app /opt/app/run\nRuntimeDirectory=app\n",
	})
	check(t, err)
	t.Cleanup(func() { check(t, m.Halt(context.Background())) })
	o := operator{t, m, dir}
	o.types(". ./functions; setup helper")
	return o
}

func (o operator) runCases(cases []unitCase) {
	for _, c := range cases {
		o.t.Run(c.name, func(t *testing.T) {
			out := operator{t, o.m, o.dir}.types(`set +o pipefail; trap 'echo "script: $?"; exit 0' EXIT; . ./functions; reset; ` + c.script)
			out = strings.Join(strings.Fields(out), " ")
			for _, part := range append(c.want, "script: 0") {
				if absent, not := strings.CutPrefix(part, "!"); strings.Contains(out, absent) == not {
					t.Errorf("want %q in the output", part)
				}
			}
		})
	}
}

const (
	upgradeEnded = "Every host runs app"
	reverted     = "n1 reverted, on 1.0.0"
	// gatedStop blocks a stop of the service while /run/gate exists.
	gatedStop = `'ExecStopPost=/bin/sh -c "touch /run/stopped; while [ -e /run/gate ]; do sleep 0.05; done"'`
)

func TestUnits_DependentsStopAndStartWithService(t *testing.T) {
	t.Parallel()
	newUnitHost(t).runCases([]unitCase{
		{"dependents", `other requires Requires=app.service; other part PartOf=app.service; other bound BindsTo=app.service After=app.service
			other requisite Requisite=app.service; other propagated StopPropagatedFrom=app.service
			other off Requires=app.service; other indirect PartOf=off.service; systemctl stop off; systemctl start indirect
			other wanted; unit all.target Requires=app.service Wants=wanted.service; systemctl start all.target; systemctl stop wanted
			stage; theseus system upgrade plan -o table; begin; outcome; states requires part bound requisite propagated indirect all.target off wanted`,
			[]string{"on n1 these units stop and start with app: all.target, bound.service, indirect.service, part.service, propagated.service, requires.service, requisite.service", upgradeEnded,
				"requires=active part=active bound=active requisite=active propagated=active indirect=active all.target=active off=inactive wanted=inactive"}},
		{"the helper and the member are killed in the stop", `other part PartOf=app.service; app [Service] ` + gatedStop + `
			stage; touch /run/gate; begin; await 'test -e /run/stopped'; systemctl kill -s KILL theseusd theseus-service-helper; rm /run/gate; outcome; states part`,
			[]string{upgradeEnded, "part=active"}},
		{"a bad version takes a bound unit down", `other bound BindsTo=app.service After=app.service; stage 'exit 3'; begin; outcome; states bound`,
			[]string{reverted, "bound=active"}},
		{"a dependent gives up before the service is ready", `other eager Requires=app.service After=app.service [Service] 'ExecStartPre=/bin/sh -c "test -s /run/app/version || { rm /run/slow; exit 1; }"'
			stage; touch /run/slow; begin; outcome; states eager`, []string{upgradeEnded, "eager=active"}},
		{"a dependent fails with the new version", `other picky PartOf=app.service [Service] 'ExecStartPre=/bin/sh -c "! grep -q picky /opt/app/run"'
			stage ': picky'; begin; outcome; states picky`, []string{"picky.service was stopped with app.service, and does not start again", reverted, "picky=active"}},
		{"triggers", `systemctl stop app; app [Service] 'ExecStopPost=-/usr/bin/curl -m 0.2 --unix-socket /run/app.sock http://app/'
			unit app.socket [Socket] ListenStream=/run/app.sock; unit app.path [Path] PathExists=/run; unit app.timer [Timer] OnUnitInactiveSec=1ms AccuracySec=1us
			systemctl start app.socket; systemctl start app.path app.timer app; healthy
			stage; begin; outcome; runs_current; echo "$(wc -l </run/starts) start"; states app.socket app.path app.timer`,
			[]string{upgradeEnded, "runs the current tree 1 start app.socket=active app.path=active app.timer=active"}},
		{"another job starts the old version", `app [Service] 'ExecStopPost=/bin/sh -c "! rm /run/gate || systemctl --no-block start app"'
			stage; touch /run/gate; begin; outcome; runs_current`, []string{upgradeEnded, "runs the current tree"}},
		{"systemd is re-executed in the stop", `app [Service] ` + gatedStop + `
			stage; touch /run/gate; begin; await 'test -e /run/stopped'; systemctl daemon-reexec; rm /run/gate; outcome`, []string{upgradeEnded}},
	})
}

func TestUnits_Health(t *testing.T) {
	t.Parallel()
	newUnitHost(t).runCases([]unitCase{
		{"a failed start", `stage 'echo "no database with $(cut -d = -f 2 /etc/theseus/services/app.env)"; until journalctl -u app | grep -q "no database"; do sleep 0.05; done; exit 3'; begin; outcome`,
			[]string{"app.service has failed (exit status 3)", "log app.service: no database with ***", "!tiger", reverted}},
		{"a stop that ends with a kill", `app [Service] KillSignal=SIGCONT TimeoutStopSec=200ms; stage; begin; outcome; begin --ignore unit; await 'status | grep -q "^status *finished, completed"'`,
			[]string{"app did not stop cleanly (systemd killed it at its TimeoutStopSec=)", reverted}},
		{"a condition skips the start", `app ConditionPathExists=!/opt/app/skip; touch dist/skip; stage; rm dist/skip; begin; outcome`,
			[]string{"app.service is inactive, and its conditions are not met (ConditionPathExists=!/opt/app/skip)", reverted}},
		{"a death in the probation", `app [Service] Restart=always RestartSec=0; stage; begin --probation 1h
			await 'status | grep -q "to stay healthy"'; systemctl kill -s KILL app; await 'grep -q failure /var/lib/theseus/service-app.json'; cat /var/lib/theseus/service-app.json`,
			[]string{"during its probation"}},
	})
}
