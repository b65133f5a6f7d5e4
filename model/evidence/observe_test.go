package evidence

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func hour(n int) time.Time { return time.Date(2026, 1, 1, n, 0, 0, 0, time.UTC) }

// having returns a status with packages of the form name:architecture=version.
func having(packages string, pending ...model.PackageChange) model.HostStatus {
	s := model.HostStatus{Installed: map[string]string{"dpkg:amd64": "1"}, Packages: pending}
	for one := range strings.FieldsSeq(packages) {
		key, version, _ := strings.Cut(one, "=")
		s.Installed[key] = version
	}
	return s
}

func update(from, to string) model.PackageChange {
	return model.PackageChange{Name: "a", From: from, To: to}
}

func turn(h *Host, work model.HostWork) model.HostChange {
	work.After.ID = "boot"
	run := &model.Upgrade{Started: model.Stamp(hour(5)), Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}}
	return h.AddTurn(run, model.Progress{Host: &work}, "eve")
}

func TestObserve_FindsOnlyOtherChanges(t *testing.T) {
	for _, c := range []struct {
		before      string
		turn        []model.PackageChange
		reverted    []string
		after, want string
	}{
		{"a:amd64=1 b:all=1", nil, nil, "a:amd64=2 c:all=1", "a 1>2,b 1>(removed),c >1,"},
		{"a:amd64=1", []model.PackageChange{update("1", "2")}, nil, "a:amd64=2", ""},
		{"a:amd64=1", []model.PackageChange{update("1", "2")}, []string{"a"}, "a:amd64=1", ""},
		{"a:amd64=1", []model.PackageChange{update("2", "3")}, nil, "a:amd64=4", "a 1>2,a 3>4,"},
		{"a:amd64=1", []model.PackageChange{update("1", "2")}, nil, "a:amd64=1", "a 2>1,"},
		{"a:amd64=1", []model.PackageChange{update("1", model.PackageRemoved)}, nil, "", ""},
		{"a:amd64=1 a:i386=1", []model.PackageChange{update("1", "2")}, nil, "a:amd64=2 a:i386=2", "a:i386 1>2,"},
	} {
		h, _, _ := Observe(Host{}, having(c.before), hour(0))
		turn(&h, model.HostWork{Packages: c.turn, Undo: &model.HostUndo{Reverted: c.reverted}})
		_, changes, _ := Observe(h, having(c.after), hour(6))
		got := ""
		for _, change := range changes {
			for _, one := range change.Packages {
				got += fmt.Sprintf("%s %s>%s,", one.Name, one.From, one.To)
			}
		}
		if got != c.want {
			t.Errorf("%+v: found %q", c, got)
		}
	}
}

func TestObserve_FirstSeen(t *testing.T) {
	fix := update("1", "4")
	fix.Security = true
	var h Host
	for n, step := range []struct {
		name  string
		state model.HostStatus
		since int
	}{
		{"new", having("a:all=1", update("1", "2")), 0},
		{"superseded", having("a:all=1", update("1", "3")), 0},
		{"a security fix", having("a:all=1", fix), 2},
		{"the next", having("a:all=4", update("4", "5")), 3},
		{"undone", having("a:all=1", fix), 2},
	} {
		h, _, _ = Observe(h, step.state, hour(n))
		if got := h.Pending[0].FirstSeen; got != model.Stamp(hour(step.since)) {
			t.Errorf("%s: first seen at %s", step.name, got)
		}
	}
	installed := turn(&h, model.HostWork{Packages: []model.PackageChange{fix, {Name: "unseen", From: "1", To: "2"}}}).Packages
	if installed[0].FirstSeen != model.Stamp(hour(2)) || installed[1].FirstSeen != model.Stamp(hour(5)) {
		t.Errorf("the turn has %+v", installed)
	}
}

func TestObserve_HeartbeatAndSilence(t *testing.T) {
	h, _, _ := Observe(Host{}, having(""), hour(0))
	for n, want := range map[int]string{11: "false 0", 13: "true 0", 25: "true 1"} {
		_, changes, due := Observe(h, having(""), hour(n))
		if got := fmt.Sprint(due, len(changes)); got != want {
			t.Errorf("after %d hours: %s, want %s", n, got, want)
		}
	}
}

func TestObserve_OtherPackageManagerIsRecorded(t *testing.T) {
	h, _, _ := Observe(Host{}, having(""), hour(0))
	rpms := model.HostStatus{Installed: map[string]string{"rpm:x86_64": "1"}}
	if _, changes, due := Observe(h, rpms, hour(1)); changes != nil || !due {
		t.Errorf("got the changes %+v; due: %t", changes, due)
	}
}
