package system

import (
	"strings"
	"syscall"
	"testing"
)

func TestRealInstall_CommandsStayPrivate(t *testing.T) {
	type testCase struct {
		config     Config
		next, want string
	}
	const tell = "echo Error: for root alone; "
	onRealHosts(t, apt{}, map[string]testCase{
		"before": {Config{Before: tell + "false"}, "deb app 2", "'before' command...install.log"},
		"after":  {Config{After: tell + "false"}, "deb app 2", "'after' command...install.log"},
		"apt":    {Config{Before: tell}, "deb app 2 'hook postinst false'", "apt-get failed: dpkg: error processing"},
	}, func(h *realHost, c testCase) {
		h.setUpUndo(undoStory{setUp: c.next + "; offer"})
		h.config = c.config
		changes, _, err := h.freeze(everything)
		h.Check(err)
		failure := h.install(changes)
		h.Says(failure, c.want)
		h.Says(h.Read(h.patch.file("install.log")), "for root alone")
		if strings.Contains(failure, "for root alone") {
			h.Errorf("the failure quotes the command: %s", failure)
		}
	})
}

func TestRealInstall_FullFileSystem(t *testing.T) {
	const fill = "head -c 3M /dev/zero >/var/opt/filler"
	onRealHosts(t, apt{}, map[string]story{
		"room":          {want: "[app=2?]"},
		"full":          {setUp: fill, want: "MiB in /var/opt, but only"},
		"full, offline": {setUp: fill, way: offline, want: "MiB in /var/opt, but only"},
		"filled later":  {meanwhile: fill, want: "No space left on device"},
	}, func(h *realHost, s story) {
		h.Files("/var/opt/")
		h.Check(syscall.Mount("tmpfs", "/var/opt", "tmpfs", 0, "size=4m"))
		h.setUpUndo(undoStory{setUp: "deb app 2 'mkdir var/opt/new; head -c 2M /dev/zero >var/opt/new/large'; offer"})
		h.play(s)
	})
}

func TestRealInstall_WayBackDeleted(t *testing.T) {
	onRealHosts(t, apt{}, map[string]string{"all": KeptDir, "one deb": KeptDir + keptRepack + "*"}, func(h *realHost, deleted string) {
		h.setUpUndo(undoStory{})
		h.patchKeeping(undoStory{next: "deb app 2"})
		undo := Patch{Dir: PatchDir + "/undo"}.AsUndo()
		h.Files(undo.Dir + "/")
		changes, _, err := undo.ResolveUndo(h.Context(), h.config)
		h.Check(err)
		h.Check(undo.Recheck(h.Context(), h.config, changes))
		h.Check(undo.skipCheck())
		h.Check(undo.Recheck(h.Context(), h.config, changes))
		wantEqual(h.T, undo.owesCheck(), false)
		h.sh("rm -r " + deleted)
		h.Fails(undo.Recheck(h.Context(), h.config, changes), "start the undo again")
	})
}
