package deploy

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/service/instance"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
)

func TestInspect_Unit(t *testing.T) {
	type testCase struct {
		props            fakehost.Props
		runs, file, want string
		others           []fakehost.Process
	}
	own := OldTree + Program
	fakehost.Each(t, map[string]testCase{
		"unrelated processes":  {others: []fakehost.Process{{}, {Unit: "cron.service"}, {Exe: "/opt/app"}, {Exe: OldTree + Library + "/cli"}, {Exe: own, Env: "THESEUS_SERVICE=app"}, {Exe: own, Root: "/tmp"}, {Exe: own, Unit: WebUnit}}},
		"unproven":             {runs: "/bin/sh", want: "runs none"},
		"stopped":              {runs: "/bin/sh", props: fakehost.Inactive},
		"starts a copy":        {props: ExecStart("/opt/app"), file: "/opt/app*", want: "starts /opt/app, which is another copy"},
		"starts a wrapper":     {props: ExecStart("/opt/app"), file: "/opt/app*=#!/bin/sh"},
		"starts a link":        {props: ExecStart("/opt/app"), file: "/opt/app -> " + Program},
		"stops a service":      {file: records.EnvDir + "/web.yaml=unit: web.service\nhealthy: exit", want: "also stops the service web"},
		"stops it by an alias": {file: records.EnvDir + "/web.yaml=unit: www\nhealthy: exit", want: "also stops the service web"},
		"second instance":      {others: []fakehost.Process{{Exe: own}}, want: "outside app.service"},
		"second unit":          {others: []fakehost.Process{{Exe: own, Unit: "two.service"}}, want: "two.service also runs its files"},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		WithDependent(h)
		h.Unit(AppUnit, c.props)
		h.Unit("www.service", fakehost.Props{"Id": WebUnit})
		h.Files(c.file)
		for _, p := range append(c.others, fakehost.Process{Exe: cmp.Or(c.runs, own), Unit: AppUnit}) {
			h.Process(p)
		}
		in := Must(Inspect(h.Context(), WholeHost, "app", NewImage))
		fakehost.Equal(h, in.Companions, []string{WebUnit})
		WantFindings(h, in.Findings, c.want)
	})
}

func TestPresent_UnitOrFiles(t *testing.T) {
	type testCase struct {
		at    host.Place
		props fakehost.Props
		files []string
		want  string
	}
	named, noBus := host.Place{Unit: AppUnit, Paths: []string{Program}}, "-"+fakehost.Socket
	fakehost.Each(t, map[string]testCase{
		"nothing":         {},
		"files":           {at: host.Place{Paths: []string{"/bin/sh"}}, want: "has /bin/sh"},
		"some files":      {at: host.Place{Paths: []string{"/bin/sh", Program}}},
		"active":          {at: named, want: "runs app.service"},
		"inactive":        {at: named, props: fakehost.Inactive},
		"other unit":      {at: host.Place{Unit: WebUnit, Paths: []string{Program}}, props: ExecStart(Program), want: "runs its files as app.service"},
		"no bus":          {at: named, files: []string{noBus}},
		"no bus, enabled": {at: named, files: []string{noBus, "/etc/systemd/system/a.wants/app.service"}, want: "has enabled"},
	}, func(h *fakehost.Host, c testCase) {
		FakeCommands(h)
		h.Unit(AppUnit, c.props)
		h.Files(c.files...)
		h.Says(instance.Present(h.Context(), WholeHost, c.at), c.want)
	})
}

func TestInspect_CommandsOfUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeRegistration(h, "app", "drain: gone", "needs: [db]")
		WantFindings(h, Must(Inspect(h.Context(), WholeHost, "app", Must(FakeApp.Installed())[0])).Findings, "drain calls gone")
		h.Says(fmt.Sprint(Must(instance.TestService(h.Context(), "", "n1", "app")).Warnings), "calls gone...needs db")
		h.Unit(AppUnit, fakehost.Props{"User": "nobody"})
		fakehost.Equal(h, Must(FakeApp.View()).RunAs, "") // the unit's user, not the manifest's owner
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
