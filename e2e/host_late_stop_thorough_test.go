//go:build thorough

package e2e

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// patchLibraries installs libc and OpenSSL again on all hosts, and then a package that restarts some units in every usual way.
// The units must run throughout, and be restarted afterwards.
func (l hostLab) patchLibraries(units ...string) {
	t, ctx := l.t, testContext(l.t)
	t.Helper()
	names, ssl := strings.Join(units, " "), lab.OnDebian("libssl3", "libssl3t64")
	starts := "systemctl is-active --quiet " + names + "; systemctl show --property InvocationID --value " + names
	l.publish(lab.Deb{Name: "meddler", Version: "1"})
	check(t, l.Each(ctx, "apt-get update -qq; apt-get install -y -qq meddler"))
	env := must[[]string](t)(lab.AptEnv(ctx, must[string](t)(builder.HostRoot(ctx))))
	var depends []string
	for _, name := range []string{"libc6", ssl} {
		const download = `rm -f "$0"_*.deb; apt-get download -qq "$0"; dpkg-deb --field "$0"_*.deb Version`
		version := must[string](t)(lab.Output(ctx, l.shared("debs/base"), env, "sh", "-ec", download, name))
		check(t, l.apt.Rebuild(ctx, name, "again", "true"))
		depends = append(depends, name+" (>> "+strings.TrimSpace(version)+")")
	}
	l.publish(lab.Deb{Name: "meddler", Version: "2", Depends: strings.Join(depends, ", "), Files: map[string]string{
		"/DEBIAN/postinst": "#!/bin/sh -e\nfor unit in " + names + `; do
			systemctl restart $unit; deb-systemd-invoke restart $unit.service; invoke-rc.d $unit restart; service $unit restart
		done
		sleep 3; ` + starts + " > /root/starts\n"}})
	before := l.onEach(starts)
	l.theseus(0, patchNow+" --only meddler")
	endsAs(t, l.awaitEnd(), model.OutcomeCompleted)
	if during := l.onEach("cat /root/starts"); !slices.Equal(during, before) {
		t.Errorf("%s did not run throughout the installation: %q, before %q", names, during, before)
	}
	for id := range strings.FieldsSeq(strings.Join(l.onEach(starts), " ")) {
		if strings.Contains(strings.Join(before, " "), id) {
			t.Errorf("one of %s was not restarted", names)
		}
	}
}

func TestLateStop_EtcdRedisAndNginx(t *testing.T) {
	t.Parallel()
	l, ctx := newBareHostLab(t, v100), testContext(t)
	options := lab.StackOptions{Election: 5 * time.Second, DownAfter: 5 * time.Minute}
	stack := must[*lab.Stack](t)(l.InstallStack(ctx, must[string](t)(builder.HostRoot(ctx)), options))
	l.apt = stack.Apt
	for _, unit := range stackUnits {
		check(t, l.Each(ctx, fmt.Sprintf("UNIT=%s LEADS=%q%s", unit, cmp.Or(lab.StackLeads[unit], "false"), watchUnit)))
	}
	check(t, l.Each(ctx, "theseus service register --yes; theseus host enable --undo=false"))
	for _, name := range []string{"etcd", "nginx", "redis", "redis-sentinel"} {
		l.awaitHealthy(name)
	}
	etcd := startTraffic(t, lab.EtcdWriter(l.Dial, l.Addresses("8080")))
	redis := startTraffic(t, lab.RedisWriter(l.Dial, l.Addresses("26379")))
	l.patchLibraries(stackUnits...)
	endTraffic(t, etcd)
	endTraffic(t, redis)
	if lost := must[[]string](t)(stack.Lost(ctx, etcd, redis)); len(lost) > 0 {
		t.Errorf("these acknowledged writes were lost: %q", lost)
	}
	wantStackTurns(t, l.events())
}

// kvTunnel gives kv a unit that it needs, and the host a policy-rc.d that reports its calls.
const kvTunnel = `cd /etc/systemd/system; mkdir kv.service.d
printf '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/usr/local/bin/event tunnel\n' > tunnel.service
sed s/tunnel/other/ tunnel.service > other.service
printf '[Unit]\nRequires=tunnel.service\n' > kv.service.d/tunnel.conf
systemctl daemon-reload; systemctl start tunnel other
printf '#!/bin/sh\n/usr/local/bin/event policy\n' > /usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d`

func TestLateStop_ScriptsAndFaults(t *testing.T) {
	t.Parallel()
	l := newHostLab(t, v100)
	h := l.Hosts[2]
	const affectsKV = "false && systemctl restart kv\n" // in the installed script
	l.publish(notesDeb("1.1", affectsKV+"true"))
	l.on(h, "apt-get update -qq; apt-get install -y -qq notes; theseus host enable --undo\n"+kvTunnel)
	underLoad(t, l.kv)
	const unshielded = "systemctl show kv tunnel --property RefuseManualStop | grep -c =no | grep 2"
	for i, c := range []struct {
		name, script string
		fault        func(hostLab) // while the script waits
		events       string        // a pattern
	}{
		{"restarts", "systemctl daemon-reexec; deb-systemd-invoke restart kv.service; systemctl try-restart 'tunn*' other", nil,
			"^drain policy other installed stop tunnel undrain$"},
		{"by its path", "/bin/systemctl restart tunnel 2>/dev/null", nil, "^drain stop tunnel installed undrain$"},
		{"needs a stop", "systemctl stop kv", nil, "^drain stop installed undrain$"},
		{"ignores a refusal", "/bin/systemctl stop kv || true", nil, "^drain stop installed undrain$"},
		{"hides its stop", "unit=kv; deb-systemd-invoke stop $unit.service || true", nil, "^drain policy stop policy installed undrain$"},
		{"death", "systemctl kill --signal KILL kv; sleep 1", nil, "^drain (stop )?installed undrain$"},
		{"Theseus is killed", "systemctl restart kv", func(l hostLab) {
			l.on(h, "systemctl kill --signal KILL theseusd theseus-service-helper")
		}, "^drain installed stop undrain$"},
		{"the installation is killed", "systemctl restart kv", func(l hostLab) {
			l.on(h, "systemctl stop theseusd; systemctl kill --signal KILL theseus-patch")
			l.awaitOn(h, unshielded)
			l.on(h, "systemctl start theseusd")
		}, "^drain installed stop undrain$"},
		{"its unit is stopped", "systemctl restart kv", func(l hostLab) {
			l.on(h, "systemctl stop --no-block theseus-patch")
			l.awaitOn(h, "systemctl show theseus-patch --property SubState | grep =stop-post")
			l.on(h, "sleep 3; systemctl show kv --property RefuseManualStop | grep =yes")
		}, "^drain installed stop undrain$"},
		{"power cut", "systemctl restart kv", func(l hostLab) {
			check(l.t, h.PowerOff(testContext(l.t)))
			check(l.t, h.PowerOn(testContext(l.t)))
		}, "drain installed stop undrain$"},
		{"shutdown", "systemctl restart kv", func(l hostLab) {
			boots := h.Boots()
			l.on(h, "systemd-run --quiet --on-active 1 --timer-property AccuracySec=1 systemctl reboot")
			l.await("the reboot", func() (bool, error) { return h.Boots() > boots, nil })
		}, "^drain stop .*installed.* undrain$"},
	} {
		l.step(c.name, func(t *testing.T, l hostLab) {
			l.publish(notesDeb(fmt.Sprint("2.", i), affectsKV+"gate script; "+c.script+"; event installed"))
			l.runUntilGate("host patch --yes --probation 0s --on n3", "script")
			if c.fault != nil {
				c.fault(l)
			}
			l.openGate("script")
			endsAs(t, l.awaitEnd(), model.OutcomeCompleted)
			var names []string
			for _, e := range l.events() {
				if e.Name != "at-script" && e.Name != "hand-over" {
					names = append(names, e.Name)
				}
			}
			if got := strings.Join(names, " "); !regexp.MustCompile(c.events).MatchString(got) {
				t.Errorf("the events are %q, want %q", got, c.events)
			}
			l.on(h, unshielded)
		})
	}
	l.step("a hook ignores a refusal", func(t *testing.T, l hostLab) {
		const hook = "/etc/apt/apt.conf.d/stop"
		l.onEach(`echo 'DPkg::Post-Invoke {"systemctl stop kv || true";};' > ` + hook)
		l.publish(notesDeb("2.99", affectsKV+"true"))
		l.theseus(0, patchNow+" --first n3")
		if result := l.awaitEnd().Final; strings.Count(result, "warning") != 1 || !strings.Contains(result, "its stop of kv was refused") {
			t.Errorf("the result is %q, want a warning for the first host alone", result)
		}
		l.onEach("rm " + hook)
	})
	l.step("a bad script is undone", func(t *testing.T, l hostLab) {
		l.wantWithheld()
		l.publish(notesDeb("3", "false"))
		wantWords(t, l.theseus(7, patchNow+" --on n3"), "again with its services stopped", "healthy again")
		l.wantWithheld("notes")
		l.on(h, unshielded)
	})
	l.publish(kvDeb(t, "1.1.0", "", ""))
	wantWords(t, l.theseus(0, "host patch --dry-run --on n3"), "n3: kv stops early, because the patch updates its own kv")
}
