package unit

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

var app = Unit{Name: "app.service", Timeout: 5 * time.Minute}

var restarting = fakehost.Props{"ActiveState": "inactive", "SubState": "dead-before-auto-restart"}

func TestState_ChangingOrDown(t *testing.T) {
	type testCase struct {
		props          fakehost.Props
		system         string
		changing, down bool
	}
	fakehost.Each(t, map[string]testCase{
		"active":                 {nil, "running", false, false},
		"active during the boot": {nil, "starting", false, false},
		"shutdown":               {nil, "stopping", true, false},
		"stopped":                {fakehost.Inactive, "running", false, true},
		"early boot":             {fakehost.Inactive, "initializing", true, false},
		"boot":                   {fakehost.Inactive, "starting", true, false},
		"queued":                 {fakehost.Queued, "running", true, false},
		"restarting":             {restarting, "running", false, false},
	}, func(h *fakehost.Host, c testCase) {
		h.Unit(app.Name, c.props)
		h.Unit(fakehost.Manager, fakehost.Props{"SystemState": c.system})
		s, err := app.State(h.Context())
		h.Check(err)
		fakehost.Equal(h, []bool{s.Changing, s.Down, s.HostStops, s.AtBoot}, []bool{c.changing, c.down, c.system == "stopping", false})
	})
}

func TestState_CommandAndProcesses(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		worker, main := h.Process(fakehost.Process{Unit: app.Name + "/workers"}), h.Process(fakehost.Process{Unit: app.Name})
		args := []string{"app", "/opt/app.py"}
		h.Files("/sys/fs/cgroup/app.service/pids.max=7")
		h.Unit(app.Name, fakehost.Props{"ExecStart": []fakehost.Exec{{Path: "/bin/app", Args: args}}, "EnvironmentFiles": []fakehost.File{{Path: "/env"}}})
		s, err := app.State(h.Context())
		h.Check(err)
		fakehost.Equal(h, append(s.Args, s.Program), append(args, "/bin/app"))
		fakehost.Equal(h, s.Processes, []int{main, worker})
		h.Unit(app.Name, fakehost.Props{"MainPID": uint32(worker)})
		pids, err := app.Processes(h.Context())
		h.Check(err)
		fakehost.Equal(h, pids, []int{worker, main})
		all, err := Running(h.Context())
		h.Check(err)
		fakehost.Equal(h, all, []Command{{Unit: app.Name, MainPID: worker, Args: args, EnvFiles: []string{"/env"}}})
		name, err := Starting(h.Context(), func(file string) bool { return file == args[1] })
		h.Check(err)
		fakehost.Equal(h, []string{name, Of(main), Of(worker), Of(h.Process(fakehost.Process{Unit: "user.slice/user@0.service/a.scope"}))}, []string{app.Name, app.Name, app.Name, ""})
	})
}

func TestUser_OfUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		_, err := app.User(h.Context())
		h.Fails(err, "is not-found")
		for set, want := range map[string]string{"": "root", "app": "app"} {
			h.Unit(app.Name, fakehost.Props{"User": set})
			got, err := app.User(h.Context())
			h.Check(err)
			fakehost.Equal(h, got, want)
		}
	})
}

func TestState_Connection(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path=/none") // root needs no bus daemon
		h.On("GetAll app.service", func() error { h.Deny("GetAll app.service"); return fakehost.ErrHangUp })
		_, err := app.State(h.Context())
		h.Fails(err, "query systemd for app.service: denied") // the answer on the second connection
		h.Files("-" + fakehost.Socket)
		_, err = app.State(h.Context())
		h.Fails(err, "connect to systemd")
	})
}

func TestDescribe_LastExit(t *testing.T) {
	for _, c := range []struct {
		result       string
		code, status int32
		want         string
	}{
		{"exit-code", 1, 3, " (exit status 3)"},
		{"success", 1, 0, ""},
		{"success", 2, 15, ""},
		{"signal", 2, 9, " (signal, signal 9)"},
		{"core-dump", 3, 6, " (core-dump, signal 6)"},
		{"timeout", 0, 0, " (timeout)"},
	} {
		p := properties{"Id": "a", "ActiveState": "failed", "Result": c.result, "ExecMainCode": c.code, "ExecMainStatus": c.status}
		if got := p.describe(); got != "a has failed"+c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestTrouble_OfCompanions(t *testing.T) {
	type testCase struct {
		a, b     fakehost.Props
		thisBoot bool
		want     Trouble
	}
	twice := fakehost.Props{"NRestarts": uint32(2)}
	fakehost.Each(t, map[string]testCase{
		"running":                 {thisBoot: true},
		"failed":                  {fakehost.Failed, twice, false, Trouble{"a", "a has failed", 2}},
		"died":                    {twice, restarting, false, Trouble{"b", "b has died, and waits to be restarted", 2}},
		"restarted":               {twice, twice, true, Trouble{"a", "", 4}},
		"exited":                  {fakehost.Inactive, nil, true, Trouble{"a", "a is inactive", 0}},
		"not started by the boot": {a: fakehost.Inactive},
		"queued or on demand":     {a: fakehost.Queued, b: fakehost.Props{"ActiveState": "inactive", "TriggeredBy": []string{"b.socket"}}, thisBoot: true},
	}, func(h *fakehost.Host, c testCase) {
		h.Unit("a", c.a)
		h.Unit("b", c.b)
		h.Unit("job", fakehost.Failed)
		got, err := app.Trouble(h.Context(), []Companion{{Name: "job", Unsteady: true}, {Name: "a"}, {Name: "b"}}, c.thisBoot)
		h.Check(err)
		fakehost.Equal(h, got, c.want)
	})
}
