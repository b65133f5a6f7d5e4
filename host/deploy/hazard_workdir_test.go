package deploy

import (
	"cmp"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestCheck_WorkingDirectory(t *testing.T) {
	type testCase struct {
		setting, cwd, writes string // the first two default to /opt/app
		file, changed        string
		writable             bool
		unlisted             string // the unit of a further process that works there
		err, note            string
	}
	const late = 1 << 36 // a start after all files were written
	fakehost.Each(t, map[string]testCase{
		"only reads":        {},
		"a folder":          {setting: "/opt/app/bin", cwd: "/opt/app/bin"},
		"not in package":    {setting: "/opt/app/own", file: "/opt/app/own/a.py", err: "the package lacks it"},
		"another process":   {unlisted: "ssh.service", err: "is the working directory of process"},
		"a new worker":      {unlisted: "app.service"},
		"an open log":       {writes: "/opt/app/out", err: "/opt/app/out is open for writing"},
		"a closed file":     {file: "/opt/app/counter", err: "/opt/app/counter is not a program"},
		"a packaged file":   {changed: "/opt/app/count", writable: true, err: "/opt/app/count was written since process"},
		"written by root":   {changed: "/opt/app/count"},
		"a cache":           {changed: "/opt/app/__pycache__/a.pyc", writable: true, note: "may create files"},
		"it may write here": {writable: true, note: "warning: the user nobody may create files in /opt/app"},
	}, func(h *fakehost.Host, c testCase) {
		s := fakeService(h, "count")
		h.Files("/opt/app/count", c.file, c.changed)
		process := fakehost.Process{Unit: "app.service", Cwd: cmp.Or(c.cwd, "/opt/app"), Writes: c.writes, Started: late}
		s.Unit = Unit{Name: "app.service", Processes: []int{h.Process(process)},
			Settings: map[string][]string{"WorkingDirectory": {cmp.Or(c.setting, "/opt/app")}}}
		if c.unlisted != "" {
			process.Unit = c.unlisted
			h.Process(process)
		}
		if c.changed != "" {
			h.Check(os.Chtimes(c.changed, time.Time{}, time.Now().AddDate(50, 0, 0)))
		}
		if c.writable {
			h.Check(os.Chmod("/opt/app", 0o777))
			h.Check(os.Chmod("/opt/app/count", 0o666))
		}
		notes, err := s.Check()
		h.Fails(err, c.err)
		h.Says(strings.Join(notes, "\n"), c.note)
	})
}

func TestCheck_EndedProcessIsNoObstacle(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		pid := h.Process(fakehost.Process{Unit: "app.service", Cwd: "/opt/app"})
		uses := []use{{proc.Use{PID: pid, Kind: proc.Directory, Path: "/opt/app"}, "/opt/app"}}
		h.EndProcess(pid, "app.service")
		if others, _ := (Adoptee{}).withoutUnitsDirectory(uses); len(others) > 0 {
			h.Errorf("obstacles: %v", others)
		}
	})
}
