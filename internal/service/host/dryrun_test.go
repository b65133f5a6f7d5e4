package host

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/host/shell"
	"github.com/theseusd/theseus/internal/service/manifest"
)

func TestDryRun_Answers(t *testing.T) {
	for _, c := range []struct {
		command manifest.Command
		outcome shell.Outcome
		ok      bool
		want    string
	}{
		{manifest.Healthy, shell.Outcome{Stdout: "text"}, true, "yes"},
		{manifest.Healthy, shell.Outcome{Failure: "healthy failed"}, false, "failed"},
		{manifest.Leader, shell.Outcome{}, true, "yes"},
		{manifest.Leader, shell.Outcome{Failure: "leader failed"}, true, "no"},
		{manifest.Leader, shell.Outcome{Failure: "leader hung", NoAnswer: true}, false, "hung"},
		{manifest.RunningVersion, shell.Outcome{Stdout: "1.2.3\nmore"}, true, "1.2.3"},
		{manifest.RunningVersion, shell.Outcome{Stdout: "text"}, false, `prints "text"`},
		{manifest.Rank, shell.Outcome{Stdout: "3"}, true, "3"},
		{manifest.Rank, shell.Outcome{Stdout: "text"}, false, `prints "text"`},
	} {
		if got := (runner{}).answer(c.command, c.outcome); got.OK != c.ok || !strings.HasPrefix(got.Answer, c.want) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestDryRun_OnlyHarmlessCommands(t *testing.T) {
	type testCase struct {
		props      fakehost.Props
		file, want string
	}
	fakehost.Each(t, map[string]testCase{
		"healthy":        {want: "[yes yes yes]"},
		"unhealthy":      {props: fakehost.Inactive, want: "[failed (exit status 1) yes, as far as...fails yes]"},
		"other instance": {props: fakehost.Inactive, file: "/healthy", want: "although the command succeeds yes yes]"},
	}, func(h *fakehost.Host, c testCase) {
		fakeRegistration(h, "app", "drain: exit", "safe-to-stop: exit")
		h.Files("/usr/bin/theseus*=#!/bin/sh\ntest ${THESEUS_NEW+set}", c.file)
		h.Unit(appUnit, c.props, fakehost.Props{"User": "nobody"})
		m := must(fakeApp.readRegistration()).Manifest
		m.Commands[manifest.Check] = "theseus recipe etcd check"
		d := must(TestManifest(h.Context(), "", "n1", m))
		var answers []string
		for _, a := range d.Answers {
			answers = append(answers, a.Answer)
		}
		h.Says(fmt.Sprint(answers), c.want)
		fakehost.Equal(h, d, DryRun{Service: "app", Unit: appUnit, User: "nobody", Answers: d.Answers, NotRun: []manifest.Command{manifest.Drain}})
		fakehost.Equal(h, must(TestService(h.Context(), "", "n1", "app")).User, "nobody")
	})
}
