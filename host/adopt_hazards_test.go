package host_test

import (
	"bufio"
	"cmp"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
)

// process is a shell that runs the lines it is given.
type process struct {
	pid int
	do  func(line string) // returns when the line has run
}

// shell starts a program that is, or becomes, sh. It ends with the test.
func (f fixture) shell(args ...string) process {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = "/"
	in, out := hosttest.Must(cmd.StdinPipe()), bufio.NewReader(hosttest.Must(cmd.StdoutPipe()))
	f.check(cmd.Start())
	f.Cleanup(func() { in.Close(); cmd.Wait() })
	p := process{cmd.Process.Pid, func(line string) {
		hosttest.Must(in.Write([]byte(line + "\necho\n")))
		hosttest.Must(out.ReadString('\n'))
	}}
	p.do("")
	return p
}

func (p process) program() string {
	return hosttest.Must(os.Readlink("/proc/" + strconv.Itoa(p.pid) + "/exe"))
}

func TestAdopt_Hazards(t *testing.T) {
	t.Parallel()
	const instead = "name /usr/lib/app/share instead"
	file := func(path, text string) func(fixture) {
		return func(f fixture) { f.write(f.root+hosttest.Library+path, text) }
	}
	uses := func(line string) func(fixture) {
		return func(f fixture) { f.shell("sh").do(strings.ReplaceAll(line, "LIB", f.root+hosttest.Library)) }
	}
	for name, c := range map[string]struct {
		prepare func(fixture)
		want    []string
		version string // the package's version; "" selects one that differs from the running version
	}{
		"working directory":   {prepare: uses("cd LIB"), want: []string{"is the working directory of process", instead}},
		"relative paths":      {prepare: uses("cd LIB/share"), want: []string{"name /usr/lib/app/share/data instead"}},
		"open for writing":    {prepare: uses("exec 3>> LIB/share/data"), want: []string{"share/data is open for writing", "leave it out"}},
		"deleted and written": {prepare: uses("exec 3> LIB/x; rm LIB/x"), want: []string{"x is open for writing", instead}},
		"written program": {prepare: func(f fixture) { f.shell("sh").do("exec 3>> " + f.root + hosttest.Program) },
			want: []string{"because it is open for writing"}},
		"named in arguments": {prepare: func(f fixture) {
			file("/share/x", "")(f)
			f.shell("sh", "-s", "--", "--rules="+f.root+hosttest.Library+"/share/x")
		}, want: []string{"share/x is used by process"}},
		"socket": {prepare: func(f fixture) {
			l := hosttest.Must(net.Listen("unix", f.root+hosttest.Library+"/s"))
			f.Cleanup(func() { l.Close() })
		}, want: []string{"a socket", instead}},
		"closed data":      {prepare: file("/data/chunk", "1"), want: []string{"data has a name that suggests data", instead, "leave a link"}},
		"uploaded script":  {prepare: file("/uploads/a.php", "1"), want: []string{"uploads has a name that suggests data"}},
		"empty logs":       {prepare: func(f fixture) { f.check(os.Mkdir(f.root+hosttest.Library+"/logs", 0o755)) }, want: []string{"logs has a name"}},
		"other directory":  {prepare: file("/blobs/1", "1"), want: []string{"blobs is not a program", instead}},
		"configuration":    {prepare: file("/conf/site", "1"), want: []string{"conf looks like data or configuration"}},
		"write-ahead log":  {prepare: file("/share/x-wal", "1"), want: []string{"x-wal looks like data"}},
		"database":         {prepare: file("/share/x", "SQLite format 3\x00"), want: []string{"share/x looks like data"}},
		"the same version": {prepare: file("/share/x", "1"), version: "1.0.0", want: []string{"share/x is not a program"}},
		"written later": {prepare: func(f fixture) {
			file("/share/x", "1")(f)
			f.check(os.Chtimes(f.root+hosttest.Library+"/share/x", time.Time{}, time.Now().Add(time.Hour)))
		}, want: []string{"share/x was written after the installation"}},
		"link to a script among its parts": {prepare: func(f fixture) {
			f.write(f.root+"/opt/app/bin/app", f.read(hosttest.Program))
			f.check(os.Remove(f.root + hosttest.Program))
			f.check(os.Symlink(f.root+"/opt/app/bin/app", f.root+hosttest.Program))
		}, want: []string{"name /opt/app/bin/app instead"}},
	} {
		t.Run(name[:min(len(name), 20)], func(t *testing.T) { // a short directory name, because a socket's path is limited
			t.Parallel()
			f := installed(t)
			f.check(os.MkdirAll(f.root+records.TreesDir, 0o755))
			c.prepare(f)
			before := f.files()
			_, err := f.adopt(f.build(cmp.Or(c.version, "1.1.0")))
			for _, want := range c.want {
				f.wantProblem(err, model.Refused, want)
			}
			if after := f.files(); !slices.Equal(before, after) {
				t.Errorf("files before: %v\nafter: %v", before, after)
			}
		})
	}
}

func TestAdopt_EditedConfiguration(t *testing.T) {
	t.Parallel()
	f := installed(t)
	pkg := f.buildWith("1.1.0", func(dir string) []string { f.write(dir+hosttest.Library+"/app.yml", "default"); return nil })
	f.write(f.root+hosttest.Library+"/app.yml", "edited")
	_, err := f.adopt(pkg)
	f.wantProblem(err, model.Refused, "app.yml looks like configuration")
	f.wantProblem(err, model.Refused, "name /usr/lib/app/share instead")
	f.write(f.root+hosttest.Library+"/app.yml", "default")
	hosttest.Must(f.adopt(pkg))
}

func TestAdopt_FilesOfAnotherVersion(t *testing.T) {
	t.Parallel()
	f := installed(t)
	for _, path := range []string{"/app-1.0.jar", "/app-1.0.dist-info/METADATA", "/NOTICE", "/share/old.txt", "/__pycache__/a.pyc"} {
		f.write(f.root+hosttest.Library+path, "")
	}
	f.check(os.Symlink(f.root+"/running", f.root+hosttest.Library+"/data"))
	f.wantText(strings.Join(hosttest.Must(f.adopt(f.build("1.1.0"))).Notes, "\n"), "an upgrade to this package removes", "app-1.0.jar")
}

func TestAdopt_AppArmor(t *testing.T) {
	t.Parallel()
	f := installed(t)
	pkg, profile := f.build("1.0.0"), f.root+"/etc/apparmor.d/usr.bin.app"
	f.write(f.root+"/sys/module/apparmor/parameters/enabled", "Y\n")
	for _, head := range []string{"/usr/bin/app {", "profile app /usr/{,s}bin/app flags=(attach_disconnected) {", "profile /usr/bin/a* (complain) {"} {
		f.write(profile, "#include <tunables/global>\n"+head+"\n  /usr/bin/app mr,\n}\n")
		_, err := f.adopt(pkg)
		f.wantProblem(err, model.Refused, "write /{,usr/lib/theseus-services/app/*/}usr/bin/app")
	}
	f.write(profile, "profile app @{exec_path} {\n}\n")
	p := f.shell("sh", "-s", f.root+hosttest.Program)
	f.write(f.root+"/proc/"+strconv.Itoa(p.pid)+"/attr/apparmor/current", "app (enforce)\n")
	_, err := f.adopt(pkg)
	f.wantProblem(err, model.Refused, "AppArmor profile in "+profile)

	f.write(profile, "profile app /{,usr/lib/theseus-services/app/*/}usr/bin/app {\n}\n")
	hosttest.Must(f.adopt(pkg))
}

func TestAdopt_SharedLibrary(t *testing.T) {
	const dir = "/usr/lib/x86_64-linux-gnu/"
	for name, refused := range map[string]bool{"libapp.so.1": true, "libapp.so.1.9": true, "libapp.so.1.8": false} {
		f := installed(t)
		f.write(f.root+dir+"libapp.so.1.8", "old")
		f.check(os.Symlink("libapp.so.1.8", f.root+dir+"libapp.so.1"))
		_, err := f.adopt(f.buildWith("1.1.0", func(source string) []string {
			f.write(source+dir+name, "new")
			return []string{dir + name}
		}))
		if refused {
			f.wantProblem(err, model.Refused, "name only "+dir+"libapp.so.1.8")
		} else {
			f.check(err)
		}
	}
}
