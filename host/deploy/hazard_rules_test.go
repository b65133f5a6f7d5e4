package deploy

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// fakeService installs the native program /opt/app/bin/app. Its package also has the given files, all empty.
func fakeService(h *fakehost.Host, packaged ...string) Adoptee {
	h.Files("/opt/app/bin/app*=\x7fELF")
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, name := range append(packaged, "bin/app") {
		h.Check(w.WriteHeader(&tar.Header{Name: "opt/app/" + name}))
	}
	contents, err := ReadContents(&archive)
	h.Check(err)
	return Adoptee{Trees: "/usr/lib/theseus-services/app", Paths: []string{"/opt/app"}, User: "nobody", Package: contents}
}

func TestCheck_DataAndConfiguration(t *testing.T) {
	type testCase struct {
		file, packaged, err, note      string
		distributed, sameVersion, late bool
	}
	const data, removes = "looks like data or configuration", "removes /opt/app/"
	fakehost.Each(t, map[string]testCase{
		"link":                        {file: "data -> /var"},
		"data directory":              {file: "data/a.py", err: "/opt/app/data has a name that suggests data...name /opt/app/bin instead; or stop the service, move /opt/app/data elsewhere"},
		"packaged data directory":     {file: "data/a", packaged: "data/a", err: "name /opt/app/bin instead"},
		"packaged code in data":       {file: "data/a.py", packaged: "data/a.py"},
		"distributed file in data":    {file: "data/a", distributed: true},
		"file named like a directory": {file: "run", packaged: "run"},
		"log":                         {file: "a.log", err: "has a name that suggests"},
		"deep log":                    {file: "bin/a.log", err: data + "...name /opt/app/bin/app instead...move /opt/app/bin/a.log elsewhere"},
		"deep empty directory":        {file: "bin/tmp/", err: data},
		"deep filled directory":       {file: "bin/tmp/a", note: removes},
		"other empty directory":       {file: "bin/a/"},
		"database":                    {file: "bin/a=SQLite format 3\x00", err: data},
		"own configuration":           {file: "a.conf", err: data},
		"same configuration":          {file: "conf/a", packaged: "conf/a"},
		"edited configuration":        {file: "conf/a=edited", packaged: "conf/a", err: "looks like configuration...name /opt/app/bin instead"},
		"other edited file":           {file: "a=edited", packaged: "a"},
		"document":                    {file: "README", note: removes},
		"script":                      {file: "a*=#!", note: removes},
		"program":                     {file: "a*=\x7fELF", note: removes},
		"executable text":             {file: "a*=text", err: "is not a program"},
		"metadata":                    {file: "a.dist-info/a", note: removes},
		"unknown in the same version": {file: "bin/a", sameVersion: true, err: "is not a program"},
		"written later":               {file: "bin/a", late: true, err: "written after the installation"},
		"cache":                       {file: "__pycache__/a.pyc"},
	}, func(h *fakehost.Host, c testCase) {
		s, path := fakeService(h, c.packaged), "/opt/app/"+c.file
		h.Files(path)
		s.Distributed, s.SameVersion = map[string]bool{path: c.distributed}, c.sameVersion
		if c.late {
			h.Check(os.Chtimes("/opt/app/bin/app", time.Time{}, time.Now().Add(-time.Hour)))
		}
		notes, err := s.Check()
		h.Fails(err, c.err)
		h.Says(strings.Join(notes, "\n"), c.note)
	})
}

func TestCheck_Processes(t *testing.T) {
	type testCase struct {
		process fakehost.Process
		caller  bool
		want    string
	}
	const file = "/opt/app/bin/file"
	fakehost.Each(t, map[string]testCase{
		"runs it":                 {process: fakehost.Process{Exe: "/opt/app/bin/app", Cwd: "/opt", Root: "/tmp"}},
		"writes":                  {process: fakehost.Process{Writes: file}, want: "file is open for writing"},
		"works there":             {process: fakehost.Process{Cwd: "/opt/app"}, want: "because it is the working directory"},
		"names a link":            {process: fakehost.Process{Args: "/link"}, want: "file is used by"},
		"changed root":            {process: fakehost.Process{Root: "/opt"}, want: "changed root...leave it out"},
		"operator's shell":        {process: fakehost.Process{Cwd: "/opt/app", Args: file}, caller: true},
		"operator's shell writes": {process: fakehost.Process{Writes: file}, caller: true, want: "open for writing"},
		"container writes":        {process: fakehost.Process{OwnMounts: true, Root: "/opt", Writes: "/app/bin/gone (deleted)"}, want: "/opt/app/bin/gone is open for writing"},
		"container has its own":   {process: fakehost.Process{OwnMounts: true, Root: "/opt", Writes: file}},
	}, func(h *fakehost.Host, c testCase) {
		s := fakeService(h)
		h.Files(file, "/link -> "+file)
		if pid := h.Process(c.process); c.caller {
			h.Files(fmt.Sprintf("/proc/%d/status=\nPPid: %d", os.Getpid(), pid))
		}
		_, err := s.Check()
		h.Fails(err, c.want)
	})
}

func TestWriter_AndUsed(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeService(h)
		for _, step := range []struct {
			process fakehost.Process
			used    bool
			writer  string
		}{{}, {fakehost.Process{Exe: "/opt/app/bin/app"}, true, ""}, {fakehost.Process{Writes: "/opt/app/log"}, true, "/opt/app/log is open"}} {
			h.Process(step.process)
			writer, err := WriterOf("/opt/app")
			h.Check(err)
			h.Says(writer, step.writer)
			fakehost.Equal(h, InUse("/opt/app"), step.used)
		}
	})
}

func TestCheck_AdoptedLink(t *testing.T) {
	type testCase struct {
		target, content, neighbour string
		refused                    bool
	}
	fakehost.Each(t, map[string]testCase{
		"script with neighbour": {"/srv/app", "#!", "/srv/lib", true},
		"script with document":  {"/srv/app", "#!", "/srv/README", false},
		"script in bin":         {"/srv/bin/app", "#!", "", true},
		"same directory":        {"/usr/bin/app-1", "#!", "", false},
		"in a tree":             {"/trees/1/bin/app", "#!", "", false},
		"plain program":         {"/srv/bin/app", "\x7fELF", "", false},
		"program with origin":   {"/srv/bin/app", "\x7fELF $ORIGIN", "", true},
	}, func(h *fakehost.Host, c testCase) {
		h.Files(c.target+"*="+c.content, c.neighbour, "/usr/bin/app -> "+c.target, "/trees/")
		_, err := Adoptee{Trees: "/trees", Paths: []string{"/usr/bin/app"}}.Check()
		h.Fails(err, map[bool]string{true: "name " + c.target + " instead"}[c.refused])
	})
}

func TestCheck_AppArmorProfiles(t *testing.T) {
	type testCase struct {
		profile, label, file string
		refused              bool
	}
	fakehost.Each(t, map[string]testCase{
		"attached":         {profile: "profile app /opt/*/bin/app {", refused: true},
		"disabled":         {profile: "/opt/app/bin/app {", file: "/etc/apparmor.d/disable/app"},
		"not a program":    {profile: "/opt/app/{bin,README} {", file: "/opt/app/README"},
		"covers the trees": {profile: "profile app /{,usr/lib/theseus-services/app/*/}opt/app/bin/app {", label: "app"},
		"by label":         {profile: "profile app @{exec} {", label: "app", refused: true},
		"other label":      {profile: "profile app {", label: "other"},
	}, func(h *fakehost.Host, c testCase) {
		s := fakeService(h)
		h.Files("/sys/module/apparmor/parameters/enabled=Y", "/etc/apparmor.d/app="+c.profile, c.file,
			procFile(h.Process(fakehost.Process{Exe: "/opt/app/bin/app"}), "attr/apparmor/current="+c.label+" (enforce)"))
		for _, s.Paths[0] = range []string{"/opt/app", "/opt/app/bin/app"} {
			_, err := s.Check()
			h.Fails(err, map[bool]string{true: "confined by the AppArmor profile"}[c.refused])
		}
	})
}

func TestCheck_ParentOfInterpretedCode(t *testing.T) {
	type testCase struct {
		file, user   string
		mode         os.FileMode
		owner, group int
		err, note    string
	}
	const writable = "/opt (it is writable"
	fakehost.Each(t, map[string]testCase{
		"owner":       {file: "a.py", user: "65534", mode: 0o755, owner: 65534, err: writable},
		"group":       {file: "a.py", user: "nobody", mode: 0o775, group: 65534, err: writable},
		"other group": {file: "a.py", user: "nobody", mode: 0o775},
		"root":        {file: "a.py", user: "root", mode: 0o777},
		"shared":      {file: "a.py", user: "nobody", mode: 0o777 | os.ModeSticky},
		"native":      {file: "a.so", user: "nobody", mode: 0o777, note: writable},
	}, func(h *fakehost.Host, c testCase) {
		s := fakeService(h, c.file)
		s.User = c.user
		h.Files("/opt/app/" + c.file)
		h.Check(errors.Join(os.Chmod("/opt", c.mode), os.Chown("/opt", c.owner, c.group)))
		notes, err := s.Check()
		h.Fails(err, c.err)
		h.Says(strings.Join(notes, "\n"), c.note)
	})
}

func TestRefusal_AdvisesMoveOfOutermostFinding(t *testing.T) {
	inner := finding{path: "/a/b/c"}
	for _, c := range []struct {
		found []finding
		want  string
	}{
		{[]finding{inner, {path: "/a/b"}}, "/a/b"},
		{[]finding{inner, {path: "/a/b", shallow: true}, {path: "/a/d"}, {path: "/a"}}, "/a/b/c"},
		{[]finding{{path: "/a"}}, ""},
		{[]finding{{path: "/a/b", shallow: true}}, ""},
	} {
		_, advice, _ := strings.Cut(Adoptee{}.refusal(place{path: "/a"}, c.found).Error(), ", move ")
		if got, _, _ := strings.Cut(advice, " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestInUnit_EntriesOfDirectoryMayMove(t *testing.T) {
	for _, c := range []struct {
		setting, path string
		shallow       bool
	}{{"WorkingDirectory", "/none/a", true}, {"ReadWritePaths", "/none", true}, {"ReadWritePaths", "/none/a", false}} {
		s := Adoptee{Trees: "/trees", Unit: Unit{Settings: map[string][]string{c.setting: {c.path}}}}
		if got := s.inUnit(place{path: "/none", real: "/none"}); len(got) != 1 || got[0].shallow != c.shallow {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestSpecial_MountPoint(t *testing.T) {
	info, err := os.Stat("/proc")
	if err != nil {
		t.Fatal(err)
	}
	got := special(place{path: "/proc", real: "/proc", order: []string{"/proc"}, files: map[string]fs.FileInfo{"/proc": info}})
	if !slices.Equal(got, []finding{{path: "/proc", why: "is a mount point", shallow: true}}) {
		t.Errorf("got %+v", got)
	}
}
