package instance

import (
	"context"
	"errors"
	"testing"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

func TestOutageFindings(t *testing.T) {
	type props = fakehost.Props
	type testCase struct {
		props      props
		undo, want string
	}
	variable := func(pair string) props { return props{"Environment": []string{pair}} }
	envFile := func(path string) props {
		return props{"EnvironmentFiles": []fakehost.File{{Path: path, Optional: true}}}
	}
	fakehost.Each(t, map[string]testCase{
		"nothing":            {undo: "cat /run/apple /etc/app"},
		"an env file":        {props: envFile("/run/app/env"), want: "from /run/app/env, which is gone"},
		"an absent env file": {props: envFile("/run/app/none")},
		"a named file":       {undo: "cat /run/app/env", want: "the undo of schema names /run/app/env"},
		"by its variable":    {undo: `cat "$RUNTIME_DIRECTORY/env"`, want: "names /run/app/env"},
		"a preserved file":   {undo: "cat /run/app/env", props: props{"RuntimeDirectoryPreserve": "yes"}},
		"a variable":         {props: variable("KEY_FILE=/run/app/env"), want: "KEY_FILE names /run/app/env"},
		"a PID file":         {props: variable("PIDFILE=/run/app/app.pid")},
		"a credential without root": {props: props{"LoadCredential": []struct{ ID, Path string }{{"db", "/etc/db"}}},
			want: "credentials from /run/credentials/app.service...root helper"},
		"a dynamic user": {props: props{"DynamicUser": true, "User": "app"}, undo: "chown -R app: /var/lib/app",
			want: "the dynamic user app"},
		"a directory of its name": {props: props{"DynamicUser": true, "User": "app"}, undo: "chown root /var/lib/app"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Files("/run/app/env=A=b", "/run/app/app.pid=7")
		h.Unit(hosttest.AppUnit, props{"RuntimeDirectory": []string{"app"}}, c.props)
		next := hosttest.Must(hosttest.FakeApp.Tree(hosttest.NewImage))
		next.Manifest.UnitEnvironment = true
		next.Manifest.Migrations = []manifest.Migration{{Name: "schema", Phase: model.Offline, Run: "x", Undo: c.undo}}
		r := hosttest.Must(NewRunner(hosttest.FakeApp, "root", "n1"))
		wantFinding(h, hosttest.Must(r.OutageFindings(h.Context(), next)), c.want)
	})
}

// A start waits only seconds for the survey. A host that is too slow for that has found no obstacle.
func TestOutageFindings_CutOff(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		next := hosttest.Must(hosttest.FakeApp.Tree(hosttest.NewImage))
		next.Manifest.UnitEnvironment = true
		next.Manifest.Migrations = []manifest.Migration{{Name: "schema", Phase: model.Offline, Run: "x"}}
		r := hosttest.Must(NewRunner(hosttest.FakeApp, "root", "n1"))
		ctx, cancel := context.WithCancel(unit.WithSnapshot(h.Context()))
		hosttest.Must(unitNamed(hosttest.AppUnit).Execution(ctx)) // the snapshot answers the first question
		cancel()

		found, err := r.OutageFindings(ctx, next)

		if !errors.Is(err, context.Canceled) {
			t.Errorf("got %v and the findings %v, want %v", err, found, context.Canceled)
		}
	})
}
