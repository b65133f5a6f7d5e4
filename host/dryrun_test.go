package host_test

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

func TestDryRun_OnlyHarmlessCommands(t *testing.T) {
	type testCase struct {
		props      fakehost.Props
		file, want string
		notTried   []string
	}
	noChecks := []string{"no client check can run: the recipe failed (exit status 1)"} // the fake CLI has only check
	fakehost.Each(t, map[string]testCase{
		"healthy":        {want: "[yes yes yes]", notTried: noChecks},
		"unhealthy":      {props: fakehost.Inactive, want: "[failed (exit status 1) yes, as far as...fails yes]"},
		"other instance": {props: fakehost.Inactive, file: "/healthy", want: "although the command succeeds yes yes]", notTried: noChecks},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeRegistration(h, "app", "drain: exit", "safe-to-stop: exit")
		h.Files("/usr/bin/theseus*=#!/bin/sh\ntest ${THESEUS_NEW+set}", c.file)
		h.Unit(hosttest.AppUnit, c.props, fakehost.Props{"User": "nobody"})
		m := hosttest.Must(hosttest.FakeApp.ReadRegistration()).Manifest
		m.Commands[manifest.Check] = "theseus recipe etcd check"
		d := hosttest.Must(instance.TestManifest(h.Context(), "", "n1", m))
		var answers []string
		for _, a := range d.Answers {
			answers = append(answers, a.Answer)
		}
		h.Says(fmt.Sprint(answers), c.want)
		fakehost.Equal(h, d, instance.DryRun{Service: "app", Unit: hosttest.AppUnit, User: "nobody", Answers: d.Answers,
			NotRun: []manifest.Command{manifest.Drain}, NotTried: c.notTried})
		fakehost.Equal(h, hosttest.Must(instance.TestService(h.Context(), "", "n1", "app")).User, "nobody")
	})
}
