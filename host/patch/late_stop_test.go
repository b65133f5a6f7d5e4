package patch

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

func TestNeeds_EarlyStops(t *testing.T) {
	type testCase struct {
		ships, manifest string
		props           fakehost.Props
		why             string
	}
	const unit, own = "unit: app.service\nhealthy: exit\n", "its own lib"
	fakehost.Each(t, map[string]testCase{
		"library":        {ships: "/usr/lib/lib.so"},
		"interpreter":    {ships: "/usr/bin/python3"},
		"child":          {ships: "/usr/bin/postgres", why: own},
		"extension":      {ships: "/usr/share/postgresql/15/extension/a.control", why: own},
		"plug-in":        {ships: "/usr/lib/app", why: own},
		"needed unit":    {ships: "/usr/bin/tunnel", props: fakehost.Props{"Requires": []string{"tunnel.service"}}, why: "tunnel.service"},
		"conflict":       {props: fakehost.Props{"ConflictedBy": []string{"backup.service"}}, why: "Conflicts=backup.service"},
		"usual conflict": {props: fakehost.Props{"Conflicts": []string{"shutdown.target"}}},
		"down":           {props: fakehost.Failed, why: "does not run"},
		"asks for it":    {manifest: unit + "stop-early: true", why: "stop-early"},
		"without a unit": {manifest: "start: exit\nstop: exit\nhealthy: exit", why: "no unit"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.EnabledDebian(h)
		hosttest.FakeRegistration(h, "app")
		hosttest.FakeRegistration(h, "web")
		h.Files("/usr/lib/lib.so", "/usr/bin/python3", "/usr/bin/postgres", "/usr/bin/tunnel", "/var/lib/dpkg/info/lib.list="+c.ships,
			records.EnvDir+"/app.yaml="+cmp.Or(c.manifest, unit), records.EnvDir+"/web.yaml=unit: web.service\nhealthy: exit\nneeds: [app]")
		h.Process(fakehost.Process{Unit: hosttest.AppUnit, Exe: "/usr/bin/python3", Maps: "/usr/lib/lib.so"})
		h.Process(fakehost.Process{Unit: hosttest.AppUnit, Exe: "/usr/bin/postgres"})
		h.Process(fakehost.Process{Unit: "tunnel.service", Exe: "/usr/bin/tunnel"})
		h.Unit("tunnel.service")
		h.Unit(hosttest.AppUnit, c.props)
		n := hosttest.Must(wholeHost.needs(h.Context(), libUpdate))
		h.Says(n.Early["app"], c.why)
		fakehost.Equal(h, slices.Contains(n.Late, "web"), c.why == "")
	})
}

func TestShield_CoversNeededUnits(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		hosttest.FakeRegistration(h, "app")
		hosttest.FakeRegistration(h, "web")
		h.Files(records.EnvDir + "/web.yaml=unit: web.service\nhealthy: exit\nneeds: [app]")
		h.Unit(hosttest.AppUnit, fakehost.Props{"Requires": []string{"tunnel.service", "system.slice"}})
		h.Unit("tunnel.service", fakehost.Props{"PartOf": []string{"vpn.target"}})
		hosttest.Must(wholeHost.Freeze(h.Context(), "run", nil, model.HostRun{}))
		h.Fails(wholeHost.Shield(h.Context(), "run", []string{"ssh"}), "no service")
		h.Check(wholeHost.Shield(h.Context(), "run", []string{"web"}))
		got := strings.Fields(h.Read(wholeHost.patch("run").File("shield/wanted")))
		fakehost.Equal(h, got, []string{hosttest.AppUnit, "tunnel.service", "vpn.target", hosttest.WebUnit})
	})
}

func TestNeeds_ScriptStopsService(t *testing.T) {
	type testCase struct {
		script string
		ofNew  map[string][]string
		early  bool
	}
	const stop = "deb-systemd-invoke stop 'app.service' >/dev/null || true\n"
	fakehost.Each(t, map[string]testCase{
		"postinst":         {"postinst=" + stop, nil, true},
		"init script":      {"preinst=invoke-rc.d --quiet app stop", nil, true},
		"old prerm":        {"prerm=/bin/systemctl stop app", map[string][]string{"lib": nil}, true},
		"only the new deb": {"postinst=", map[string][]string{"lib": stoppedByScript(stop)}, true},
		"only the old deb": {"postinst=" + stop, map[string][]string{"lib": nil}, false},
		"path, variable":   {"postinst=name=app\n/bin/systemctl stop $name || true", nil, true},
		"path, loop":       {"postinst=for u in app b; do /usr/bin/systemctl stop \"${u}\".service; done", nil, true},
		"path, computed":   {"postinst=name=$(cat x)\n/bin/systemctl stop $name", nil, true},
		"path, other unit": {"postinst=name='apple'\n/bin/systemctl stop $name", nil, false},
		"another unit":     {"postinst=systemctl stop apple", nil, false},
		"if removed":       {"prerm=if [ \"$1\" = remove ] && [ -d /run/systemd/system ] ; then\n" + stop + "fi", nil, false},
		"case of removal":  {"prerm=case $1 in\nremove|deconfigure)\n" + stop + ";;\nesac", nil, false},
		"case of upgrade":  {"prerm=case $1 in\nremove|upgrade)\n" + stop + ";;\nesac", nil, true},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.EnabledDebian(h)
		hosttest.FakeRegistration(h, "app")
		h.Files("/var/lib/dpkg/info/lib." + c.script)
		n := hosttest.Must(wholeHost.needsWith(h.Context(), libUpdate, c.ofNew))
		fakehost.Equal(h, n.Early["app"] != "", c.early)
		fakehost.Equal(h, slices.Contains(n.Restart, "app"), c.early)
	})
}
