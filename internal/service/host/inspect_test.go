package host

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
)

func TestInspect_Unit(t *testing.T) {
	type testCase struct {
		props            fakehost.Props
		runs, file, want string
		others           []fakehost.Process
	}
	own := oldTree + program
	fakehost.Each(t, map[string]testCase{
		"unrelated processes": {others: []fakehost.Process{{}, {Unit: "cron.service"}, {Exe: "/opt/app"}, {Exe: oldTree + library + "/cli"}, {Exe: own, Env: "THESEUS_SERVICE=app"}, {Exe: own, Root: "/tmp"}, {Exe: own, Unit: webUnit}}},
		"unproven":            {runs: "/bin/sh", want: "runs none"},
		"stopped":             {runs: "/bin/sh", props: fakehost.Inactive},
		"starts a copy":       {props: execStart("/opt/app"), file: "/opt/app*", want: "starts /opt/app, which is another copy"},
		"starts a wrapper":    {props: execStart("/opt/app"), file: "/opt/app*=#!/bin/sh"},
		"starts a link":       {props: execStart("/opt/app"), file: "/opt/app -> " + program},
		"stops a service":     {file: envDir + "/web.yaml=unit: web.service\nhealthy: exit", want: "also stops the service web"},
		"second instance":     {others: []fakehost.Process{{Exe: own}}, want: "outside app.service"},
		"second unit":         {others: []fakehost.Process{{Exe: own, Unit: "two.service"}}, want: "two.service also runs its files"},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		withDependent(h)
		h.Unit(appUnit, c.props)
		h.Files(c.file)
		for _, p := range append(c.others, fakehost.Process{Exe: cmp.Or(c.runs, own), Unit: appUnit}) {
			h.Process(p)
		}
		in := must(wholeHost.Inspect(h.Context(), "app", newImage))
		fakehost.Equal(h, in.Companions, []string{webUnit})
		wantFindings(h, in.Findings, c.want)
	})
}

func TestPresent_UnitOrFiles(t *testing.T) {
	type testCase struct {
		at    Place
		props fakehost.Props
		files []string
		want  string
	}
	named, noBus := Place{appUnit, []string{program}}, "-"+fakehost.Socket
	fakehost.Each(t, map[string]testCase{
		"nothing":         {},
		"files":           {at: Place{Paths: []string{"/bin/sh"}}, want: "has /bin/sh"},
		"some files":      {at: Place{Paths: []string{"/bin/sh", program}}},
		"active":          {at: named, want: "runs app.service"},
		"inactive":        {at: named, props: fakehost.Inactive},
		"other unit":      {at: Place{webUnit, []string{program}}, props: execStart(program), want: "runs its files as app.service"},
		"no bus":          {at: named, files: []string{noBus}},
		"no bus, enabled": {at: named, files: []string{noBus, "/etc/systemd/system/a.wants/app.service"}, want: "has enabled"},
	}, func(h *fakehost.Host, c testCase) {
		fakeCommands(h)
		h.Unit(appUnit, c.props)
		h.Files(c.files...)
		h.Says(wholeHost.Present(h.Context(), c.at), c.want)
	})
}

func TestInspect_CommandsOfUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeRegistration(h, "app", "drain: gone", "needs: [db]")
		wantFindings(h, must(wholeHost.Inspect(h.Context(), "app", fakeApp.registeredImage())).Findings, "drain calls gone")
		h.Says(fmt.Sprint(must(TestService(h.Context(), "", "n1", "app")).Warnings), "calls gone...needs db")
		h.Unit(appUnit, fakehost.Props{"User": "nobody"})
		_, user, err := describeUnit(h.Context(), appUnit)
		h.Check(err)
		fakehost.Equal(h, user, "nobody")
		fakehost.Equal(h, must(fakeApp.view()).RunAs, "") // the unit's user, not the manifest's owner
	})
}
