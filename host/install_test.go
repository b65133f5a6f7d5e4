package host_test

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"os"
	"slices"
	"testing"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

func foreignProgram() string {
	var b bytes.Buffer
	header := elf.Header64{Type: uint16(elf.ET_EXEC), Machine: uint16(elf.EM_S390), Version: 1, Ehsize: 64}
	copy(header.Ident[:], "\x7fELF\x02\x02\x01")
	binary.Write(&b, binary.BigEndian, header)
	return b.String()
}

func TestInstall_PathKeepsItsType(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	before := f.files()
	for want, pkg := range map[string]string{
		"has a file at /usr/lib/app, where this host has a directory": f.buildWith("1.1.0", func(dir string) []string {
			f.check(os.RemoveAll(dir + hosttest.Library))
			f.write(dir+hosttest.Library, "an archive")
			return nil
		}),
		"has a directory at /usr/bin/app, where this host has a file": f.buildWith("1.1.0", func(dir string) []string {
			f.check(os.Remove(dir + hosttest.Program))
			f.write(dir+hosttest.Program+"/app", "a program")
			return nil
		}),
	} {
		f.wantProblem(f.install(pkg), model.Refused, want)
		if after := f.files(); !slices.Equal(before, after) {
			t.Fatalf("%s: files before: %v\nafter: %v", want, before, after)
		}
	}
}

// An earlier root helper may have unpacked such a tree.
func TestSwitch_PathKeepsItsType(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	image := f.stage("1.1.0")
	library := records.Service{Root: f.root, Name: "app"}.TreeDir(image) + hosttest.Library
	f.check(os.RemoveAll(library))
	f.write(library, "an archive")
	_, err := f.Switch(f.Context(), "app", image)
	f.wantProblem(err, model.Refused, "has a file at /usr/lib/app")
	f.wantRunning("1.0.0")
}

func TestSwitch_RestoresReplacedDirectory(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	broken := f.stage("1.1.0")
	f.switchTo(broken)
	library := records.Service{Root: f.root, Name: "app"}.TreeDir(broken) + hosttest.Library
	f.check(os.RemoveAll(library))
	f.write(library, "an archive")
	f.switchTo(f.stage("1.1.1"))
	f.wantRunning("1.1.1")
}

func TestInstall_Refusals(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	stranger := f
	stranger.key = hosttest.NewKey(t)
	before := f.files()
	for want, pkg := range map[string]string{
		"/usr/bin/tool, which was not adopted": f.buildWith("1.1.0", f.withTool),
		"lacks the adopted path /usr/lib/app":  f.buildWith("1.1.0", func(dir string) []string { f.check(os.RemoveAll(dir + hosttest.Library)); return nil }),
		"has the unit app.service":             f.build("1.1.0", "start", "", "stop", "", "unit", "app.service"),
		"has the user nobody":                  f.build("1.1.0", "user", "nobody"),
		"lower than 1.0.0":                     f.build("0.9.0", "from", ""),
		"not in the release line":              f.build("1.1.0", "from", ""),
		stranger.key.ID():                      stranger.build("1.1.0"),
		"built for linux/s390x":                f.buildWith("1.1.0", func(dir string) []string { f.write(dir+hosttest.Program, foreignProgram()); return nil }),
		"outside the tree":                     f.buildWith("1.1.0", func(dir string) []string { f.check(os.Symlink("/etc/hosts", dir+hosttest.Library+"/out")); return nil }),
	} {
		f.wantProblem(f.install(pkg), model.Refused, want)
		if after := f.files(); !slices.Equal(before, after) {
			t.Fatalf("%s: files before: %v\nafter: %v", want, before, after)
		}
	}
	f.check(f.install(f.build("1.1.0", "name", "not-adopted")))
	f.wantProblem(disk.CheckRoom(f.root, 1<<60), model.Refused, "MiB free")
}

func TestInstall_AllowsOutwardSymlinkPresentAtAdoption(t *testing.T) {
	t.Parallel()
	f := installed(t)
	outward := func(dir string) []string {
		f.check(os.Symlink("../../../running", dir+hosttest.Library+"/out"))
		return nil
	}
	outward(f.root)
	hosttest.Must(f.adopt(f.build("1.0.0")))
	pkg := f.buildWith("1.1.0", outward)
	f.check(f.install(pkg))
	f.switchTo(f.imageOf(pkg))
	f.wantText(f.read(hosttest.Library+"/out"), "1.1.0")
}

func TestInstall_Repeated(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	pkg := f.build("1.1.0")
	f.check(f.install(pkg))
	file := records.Service{Root: f.root, Name: "app"}.TreeDir(f.imageOf(pkg)) + hosttest.Program
	first := hosttest.Must(os.Open(file)) // holding the file open keeps its inode from being reused
	defer first.Close()
	f.check(f.install(pkg))
	if !os.SameFile(hosttest.Must(first.Stat()), hosttest.Must(os.Stat(file))) {
		t.Error("a whole tree was unpacked again")
	}
	f.check(os.Remove(file))
	f.check(f.install(pkg))
	f.switchTo(f.imageOf(pkg))
	f.wantRunning("1.1.0")
}

func TestInstall_PinnedKeys(t *testing.T) {
	t.Parallel()
	f := installed(t)
	pinned := f
	pinned.key = hosttest.NewKey(t)
	hosttest.Must(f.adopt(pinned.build("1.0.0"), pinned.key.Public()))
	hosttest.Must(f.adopt(pinned.build("1.0.0"))) // keeps the keys

	list := func(by staging.Key) model.KeyList {
		text := hosttest.Must(staging.KeyList{Number: 1, Threshold: 1, Keys: []model.TrustedKey{{Name: "next", Key: f.key.Public()}}}.Text())
		return model.KeyList{List: text, Signatures: string(by.SignDocument([]byte(text), "keys"))}
	}
	// The member trusts f.key, but only the pinned keys count.
	f.wantProblem(f.install(f.build("1.1.0"), list(f.key)), model.Refused, "keys of its adoption")
	f.check(f.install(pinned.build("1.1.0")))
	f.check(f.install(f.build("1.2.0"), list(pinned.key)))
	// Omitting the key list does not make the replaced key valid again.
	f.wantProblem(f.install(pinned.build("1.3.0")), model.Refused, "keys of its adoption")
}
