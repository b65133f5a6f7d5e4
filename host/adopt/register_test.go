package adopt

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/installer"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

func TestRegistration_OfUnit(t *testing.T) {
	type testCase struct {
		lines, file, err, warning string
		props                     fakehost.Props
	}
	fakehost.Each(t, map[string]testCase{
		"healthy":               {},
		"unknown unit":          {props: fakehost.Props{"LoadState": "not-found"}, err: "is not-found"},
		"unknown user":          {props: fakehost.Props{"User": "stranger"}, err: "stranger is not in /etc/passwd"},
		"unit is taken":         {file: records.EnvDir + "/b.yaml=unit: app.service\nhealthy: exit", err: "belongs to the service b"},
		"inactive":              {props: fakehost.Inactive, file: "/healthy", err: "although the healthy command succeeds. Its commands"},
		"check lacks a program": {lines: "check: gone", err: "check failed...calls gone"},
		"drain lacks a program": {lines: "drain: gone", warning: "calls gone"},
		"not safe to stop":      {lines: "safe-to-stop: exit 1", warning: "could not spare"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeRegistration(h, "web")
		hosttest.FakeRegistration(h, "app", c.lines)
		h.Unit(hosttest.AppUnit, c.props)
		h.Files(c.file)
		var warnings []string
		r, err := PlanRegistration(h.Context(), "", "n1", hosttest.Must(hosttest.FakeApp.ReadRegistration()).Manifest)
		if err == nil {
			_, warnings, err = r.Try(h.Context())
		}
		h.Fails(err, c.err)
		h.Says(strings.Join(warnings, "\n"), c.warning)
	})
}

func TestRegistration_TooOld(t *testing.T) {
	const text = "unit: app.service\nrunning-version: echo 5.0.3\nhealthy: theseus recipe redis healthy"
	const tooOld = "is for Redis 6.0 and later, and this instance runs 5.0.3"
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeCommands(h)
		h.Files("/tools/theseus=#!/bin/sh\n")
		h.Check(os.Chmod("/tools/theseus", 0o755))
		h.Setenv("PATH", "/tools:"+os.Getenv("PATH"))
		r := hosttest.Must(PlanRegistration(h.Context(), "", "n1", hosttest.Must(manifest.ParseRegistered([]byte(text), "app", nil))))
		_, _, err := r.Try(h.Context())
		h.Fails(err, tooOld)
		hosttest.Must(r.Register(h.Context())) // as an earlier release has done
		_, warnings, err := r.Try(h.Context())
		h.Check(err)
		h.Says(strings.Join(warnings, "\n"), tooOld)
	})
}

func TestRegister_WritesManifestAndStartsHelper(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeCommands(h)
		m := hosttest.Must(manifest.ParseRegistered([]byte("unit: app.service\nhealthy: exit"), "app", nil))
		r := hosttest.Must(PlanRegistration(h.Context(), "", "n1", m))
		fakehost.Equal(h, []bool{r.Replaces(), records.Has("", "app")}, []bool{false, false})
		fakehost.Equal(h, hosttest.Must(r.Register(h.Context())), nil)
		fakehost.Equal(h, h.Calls(), "Start "+host.HelperUnit)
		fakehost.Equal(h, []bool{r.Replaces(), records.Has("", "app")}, []bool{false, true})
		hosttest.FakeRegistration(h, "app")
		fakehost.Equal(h, r.Replaces(), true)
		h.Says(h.Read(needrestartUnitFile(hosttest.FakeApp)), "blacklist_rc...'app.service'")
		fakehost.Equal(h, hosttest.Must(Release(h.Context(), "", "app")), nil)
		h.Says(h.Read(needrestartUnitFile(hosttest.FakeApp)), "")
		fakehost.Equal(h, disk.Exists(hosttest.FakeApp.Dir()), false)
		hosttest.Must(r.Register(h.Context()))
		hosttest.PutJSON(h, hosttest.FakeApp.File(records.StateFile), records.State{Stopped: true})
		h.Says(fmt.Sprint(hosttest.Must(Release(h.Context(), "", "app"))), "will not start it again")
		h.Check(os.Chmod(records.EnvDir, 0o700))
		_, err := PlanRegistration(h.Context(), "", "n1", m)
		h.Fails(err, "only root can list")
	})
}

func TestRoot_KeepsAwayFromWholeHost(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		hosttest.BeginInstallation(h)
		fakehost.Equal(h, hosttest.Must(hostpatch.Enable(h.Context(), "/tmp")), nil)
		fakehost.Equal(h, enableHelper(h.Context(), records.Service{Root: "/tmp", Name: "app"}), nil)
		fakehost.Equal(h, hosttest.Must(installer.Running(h.Context(), "/tmp")), false)
		fakehost.Equal(h, h.Calls(), "")
	})
}

func TestRegister_StartsHelperFirst(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		r := Registration{service: hosttest.FakeApp}
		var first atomic.Bool
		h.On("Start "+host.HelperUnit, func() error {
			first.Store(!disk.Exists(r.File()))
			return nil
		})
		hosttest.Must(r.Register(h.Context()))
		fakehost.Equal(h, first.Load(), true)
	})
}

func TestAdopt_StartsHelperFirst(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		p := fakePlan()
		p.Keys = []string{hosttest.NewKey(t).Public()}
		var first atomic.Bool
		h.On("Start "+host.HelperUnit, func() error {
			a, err := hosttest.FakeApp.ReadAdoption()
			first.Store(a.Unfinished != "")
			return err
		})
		hosttest.Must(p.Adopt(h.Context()))
		fakehost.Equal(h, first.Load(), true)
	})
}
