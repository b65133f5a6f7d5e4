package preflight

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/testrig/needs"
)

func TestSupervision_ChecksThatHealIsCalled(t *testing.T) {
	shipped := func(path string) string {
		raw, err := os.ReadFile("../../docs/" + path)
		check(t, err)
		return string(raw)
	}
	const unitPath, dropIn = "usr/lib/systemd/system/theseusd.service", "etc/systemd/system/theseusd.service.d/own.conf"
	unit := shipped("systemd/theseusd.service")
	noHeal := strings.Replace(unit, "ExecStartPre=", "#ExecStartPre=", 1)
	for name, c := range map[string]struct {
		unsupervised bool
		files        map[string]string
		want         string
	}{
		"no supervisor":      {unsupervised: true},
		"shipped unit":       {files: map[string]string{unitPath: unit}},
		"shipped run script": {files: map[string]string{"proc/self/cwd/run": shipped("runit/run")}},
		"heal in a drop-in":  {files: map[string]string{unitPath: noHeal, dropIn: "ExecStartPre=-/x/.theseusd.previous heal --binary /x/theseusd"}},
		"unit without heal":  {files: map[string]string{unitPath: noHeal}, want: "theseusd.service does not call heal"},
		"no restart":         {files: map[string]string{unitPath: unit, dropIn: "Restart=no"}, want: "does not restart"},
		"bare run script":    {files: map[string]string{"proc/self/cwd/run": "exec theseusd"}, want: "run script does not call heal"},
		"unknown supervisor": {want: "not found"},
		"container init":     {unsupervised: true, files: map[string]string{"proc/1/comm": "docker-init\n"}, want: "container ends"},
	} {
		m := fakeMachine(t)
		root := filepath.Dir(m.Proc)
		m.writeFile(t, m.Proc+"/self/cgroup", "0::/system.slice/theseusd.service/daemon\n")
		for path, text := range c.files {
			m.writeFile(t, filepath.Join(root, path), text)
		}
		found := m.supervision(!c.unsupervised, root, 1)
		if c.want == "" && len(found) > 0 || c.want != "" && (len(found) != 1 || !strings.Contains(found[0].What, c.want)) {
			t.Errorf("%s: %+v; want %q", name, found, c.want)
		}
	}
}

func TestHostChecks_NoexecDataDirectory(t *testing.T) {
	needs.Root(t)
	m := fakeMachine(t)
	if err := unix.Mount("tmpfs", m.Data, "tmpfs", unix.MS_NOEXEC, ""); err != nil {
		t.Fatalf("this test needs root and mount: %v", err)
	}
	defer unix.Unmount(m.Data, unix.MNT_DETACH)
	if found := brief(m.Look(Needs{})); found != nil {
		t.Errorf("without migrations: %v", found)
	}
	if found := brief(m.Look(Needs{Migrations: true})); len(found) != 1 || !strings.HasPrefix(found[0], "hard migrations noexec") {
		t.Errorf("with migrations: %v", found)
	}
}
