package deploy

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

func TestInspect_Unit(t *testing.T) {
	type testCase struct {
		props            fakehost.Props
		runs, file, want string
		others           []fakehost.Process
	}
	own := hosttest.OldTree + hosttest.Program
	fakehost.Each(t, map[string]testCase{
		"unrelated processes":  {others: []fakehost.Process{{}, {Unit: "cron.service"}, {Exe: "/opt/app"}, {Exe: hosttest.OldTree + hosttest.Library + "/cli"}, {Exe: own, Env: "THESEUS_SERVICE=app"}, {Exe: own, Root: "/tmp"}, {Exe: own, Unit: hosttest.WebUnit}}},
		"unproven":             {runs: "/bin/sh", want: "runs none"},
		"stopped":              {runs: "/bin/sh", props: fakehost.Inactive},
		"starts a copy":        {props: hosttest.ExecStart("/opt/app"), file: "/opt/app*", want: "starts /opt/app, which is another copy"},
		"starts a wrapper":     {props: hosttest.ExecStart("/opt/app"), file: "/opt/app*=#!/bin/sh"},
		"starts a link":        {props: hosttest.ExecStart("/opt/app"), file: "/opt/app -> " + hosttest.Program},
		"stops a service":      {file: records.EnvDir + "/web.yaml=unit: web.service\nhealthy: exit", want: "also stops the service web"},
		"stops it by an alias": {file: records.EnvDir + "/web.yaml=unit: www\nhealthy: exit", want: "also stops the service web"},
		"second instance":      {others: []fakehost.Process{{Exe: own}}, want: "outside app.service"},
		"second unit":          {others: []fakehost.Process{{Exe: own, Unit: "two.service"}}, want: "two.service also runs its files"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		hosttest.WithDependent(h)
		h.Unit(hosttest.AppUnit, c.props)
		h.Unit("www.service", fakehost.Props{"Id": hosttest.WebUnit})
		h.Files(c.file)
		for _, p := range append(c.others, fakehost.Process{Exe: cmp.Or(c.runs, own), Unit: hosttest.AppUnit}) {
			h.Process(p)
		}
		in := hosttest.Must(Inspect(h.Context(), hosttest.WholeHost, "app", hosttest.NewImage))
		fakehost.Equal(h, in.Companions, []string{hosttest.WebUnit})
		hosttest.WantFindings(h, in.Findings, c.want)
	})
}

func TestPresent_UnitOrFiles(t *testing.T) {
	type testCase struct {
		at    host.Place
		props fakehost.Props
		files []string
		want  string
	}
	named, noBus := host.Place{Unit: hosttest.AppUnit, Paths: []string{hosttest.Program}}, "-"+fakehost.Socket
	fakehost.Each(t, map[string]testCase{
		"nothing":         {},
		"files":           {at: host.Place{Paths: []string{"/bin/sh"}}, want: "has /bin/sh"},
		"some files":      {at: host.Place{Paths: []string{"/bin/sh", hosttest.Program}}},
		"active":          {at: named, want: "runs app.service"},
		"inactive":        {at: named, props: fakehost.Inactive},
		"other unit":      {at: host.Place{Unit: hosttest.WebUnit, Paths: []string{hosttest.Program}}, props: hosttest.ExecStart(hosttest.Program), want: "runs its files as app.service"},
		"no bus":          {at: named, files: []string{noBus}},
		"no bus, enabled": {at: named, files: []string{noBus, "/etc/systemd/system/a.wants/app.service"}, want: "has enabled"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeCommands(h)
		h.Unit(hosttest.AppUnit, c.props)
		h.Files(c.files...)
		h.Says(instance.Present(h.Context(), hosttest.WholeHost, c.at), c.want)
	})
}

func TestInspect_CommandsOfUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeRegistration(h, "app", "drain: gone", "needs: [db]")
		hosttest.WantFindings(h, hosttest.Must(Inspect(h.Context(), hosttest.WholeHost, "app", hosttest.Must(hosttest.FakeApp.Installed())[0])).Findings, "drain calls gone")
		h.Says(fmt.Sprint(hosttest.Must(instance.TestService(h.Context(), "", "n1", "app")).Warnings), "calls gone...needs db")
		h.Unit(hosttest.AppUnit, fakehost.Props{"User": "nobody"})
		fakehost.Equal(h, hosttest.Must(hosttest.FakeApp.View()).RunAs, "") // the unit's user, not the manifest's owner
	})
}

func TestCompareProbes_RetriesAfterElection(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		current := manifest.Service{ProbeTimeout: time.Hour, FailureThreshold: 2}
		next := current
		next.Commands = map[manifest.Command]string{manifest.Healthy: "echo asked >>/calls; test -e /asked || ! : >/asked"}
		h.Check(compareProbes(h.Context(), instance.Runner{}, current, next))
		h.Check(compareProbes(h.Context(), instance.Runner{}, next, next)) // equal commands are not run
		fakehost.Equal(h, h.Calls(), "asked, asked")
	})
}
