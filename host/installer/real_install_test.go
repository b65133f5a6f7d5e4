package installer

import (
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestRealInstall_CommandsStayPrivate(t *testing.T) {
	type testCase struct {
		config     system.Config
		next, want string
	}
	const tell = "echo Error: for root alone; "
	onRealHosts(t, apt.Manager{}, map[string]testCase{
		"before": {system.Config{Before: tell + "false"}, "deb app 2", "'before' command...install.log"},
		"after":  {system.Config{After: tell + "false"}, "deb app 2", "'after' command...install.log"},
		"apt":    {system.Config{Before: tell}, "deb app 2 'hook postinst false'", "apt-get failed: dpkg: error processing"},
	}, func(h *realHost, c testCase) {
		h.setUpUndo(undoStory{setUp: c.next + "; offer"})
		h.config = c.config
		changes, _, err := h.freeze(everything)
		h.Check(err)
		failure := h.install(changes)
		h.Says(failure, c.want)
		h.Says(h.Read(h.patch.File("install.log")), "for root alone")
		if strings.Contains(failure, "for root alone") {
			h.Errorf("the failure quotes the command: %s", failure)
		}
	})
}

func TestRealInstall_FullFileSystem(t *testing.T) {
	const fill = "head -c 3M /dev/zero >/var/opt/filler"
	onRealHosts(t, apt.Manager{}, map[string]story{
		"room":          {want: "[app=2?]"},
		"full":          {setUp: fill, want: "MiB in /var/opt, but only"},
		"full, offline": {setUp: fill, way: fromDebs, want: "MiB in /var/opt, but only"},
		"filled later":  {meanwhile: fill, want: "No space left on device"},
	}, func(h *realHost, s story) {
		h.Files("/var/opt/")
		h.Check(syscall.Mount("tmpfs", "/var/opt", "tmpfs", 0, "size=4m"))
		h.setUpUndo(undoStory{setUp: "deb app 2 'mkdir var/opt/new; head -c 2M /dev/zero >var/opt/new/large'; offer"})
		h.play(s)
	})
}

func TestRealInstall_WayBackDeleted(t *testing.T) {
	onRealHosts(t, apt.Manager{}, map[string]string{"all": undo.KeptDir, "one deb": undo.KeptDir + keptRepack + "*"}, func(h *realHost, deleted string) {
		h.setUpUndo(undoStory{})
		h.patchKeeping(undoStory{next: "deb app 2"})
		back := undo.Patch(pkgmgr.Patch{Dir: system.PatchDir + "/undo", Manager: h.patch.Manager})
		h.Files(back.Dir + "/")
		changes, _, err := undo.Resolve(h.Context(), back, h.config, undo.Choice{})
		h.Check(err)
		h.Check(Recheck(h.Context(), back, h.config, changes))
		h.Check(skipCheck(back))
		h.Check(Recheck(h.Context(), back, h.config, changes))
		fakehost.DeepEqual(h.T, owesCheck(back), false)
		h.sh("rm -r " + deleted)
		h.Fails(Recheck(h.Context(), back, h.config, changes), "start the undo again")
	})
}
