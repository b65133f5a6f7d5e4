package self

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/disk"
	hostpatch "github.com/theseusd/theseus/host/patch"
	hostself "github.com/theseusd/theseus/host/self"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/testrecords"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// fixture is a member of 1.6.0 whose upgrade has finished, on a host with a pinned key and root's programs of 1.5.0.
type fixture struct {
	nodetest.NoRecords
	*RootWatcher
	t       *testing.T
	picture ledger.Picture
	calls   []string // the packages that the helper has received
	refusal error
}

func (f *fixture) KeptPicture() ledger.Picture { return f.picture }

func (f *fixture) View(func(*fsm.View) error) error { return nil } // there are no key lists

func (f *fixture) UpgradeSelf(_ context.Context, pkg io.ReaderAt, size int64, _ []model.KeyList) error {
	text, err := io.ReadAll(io.NewSectionReader(pkg, 0, size))
	f.calls = append(f.calls, string(text))
	return errors.Join(err, f.refusal)
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t}
	self := model.Member{ID: "n1", Version: "1.6.0", Image: "new", Platform: "linux/amd64"}
	s := testrecords.New(t, fsm.Level).Store
	archive := nodetest.Keep(t, s, []byte("zip"))
	archive.Images = map[string]string{self.Platform: "new"}
	f.RootWatcher = NewRootWatcher(&node.Node{Self: self, Records: f, Store: s, DataDir: t.TempDir(), Loop: nodetest.NoLoop{}, Log: slog.New(slog.DiscardHandler)},
		t.TempDir(), f)
	f.picture = ledger.Picture{Cluster: model.Cluster{Version: "1.6.0"}, Members: map[string]model.Member{"n1": self},
		Runs: []*model.Upgrade{{Phase: model.PhaseFinished, Archive: archive}}}
	f.put(hostpatch.HostKeysFile, "key")
	f.install("1.5.0")
	return f
}

func (f *fixture) put(path, text string) {
	path = f.Root + path
	os.MkdirAll(filepath.Dir(path), 0o755) // the write reports a failure
	if err := os.WriteFile(path+".new", []byte(text), 0o644); err != nil {
		f.t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) install(version string) {
	f.put(hostself.HelperLink, release.StampText("theseusd", version))
	f.put("/usr/bin/theseus", release.StampText("theseus", version))
}

// expect makes a pass, and checks the number of calls so far, and a part of the note. "" stands for no note.
func (f *fixture) expect(calls int, note string) {
	f.t.Helper()
	f.Keep(f.t.Context(), f.picture)
	if err := f.check(f.t.Context()); err != nil {
		f.t.Fatal(err)
	}
	if got := f.Note(); len(f.calls) != calls || !strings.Contains(got, note) || note == "" && got != "" {
		f.t.Errorf("got the calls %q and the note %q, want %d and %q", f.calls, got, calls, note)
	}
}

func TestWatcher_AfterCompletion(t *testing.T) {
	f := newFixture(t)
	f.picture.Cluster.Version = "1.5.0"
	f.expect(0, "")
	f.picture.Cluster.Version = "1.6.0"
	f.picture.Runs = nil // unstaged
	f.expect(1, "the root helper is 1.5.0 and the CLI /usr/bin/theseus is 1.5.0, not 1.6.0: the installation has begun")
	f.install("1.6.0")
	f.expect(1, "")
	if f.calls[0] != "zip" || disk.Exists(f.kept("1.6.0")) {
		t.Errorf("the helper got %q, or the package is still kept", f.calls)
	}
}

func TestWatcher_Obstacles(t *testing.T) {
	for note, change := range map[string]func(*fixture){
		"run `sudo theseus setup --self-upgrade`": func(f *fixture) { os.Remove(f.Root + hostpatch.HostKeysFile) },
		"does not have that package":              func(f *fixture) { f.picture.Runs = nil },
		"waits for the end of the host's turn":    func(f *fixture) { f.picture.Maintenances = []model.Maintenance{{Member: "n1"}} },
		"or run `sudo apt-get install ./theseus_1.6.0-1_*.deb`": func(f *fixture) {
			f.put("/var/lib/dpkg/info/theseus.list", "")
			os.Remove(f.Root + hostpatch.HostKeysFile)
		},
		"1.6.0: run `sudo install theseus /usr/local/bin/theseus`": func(f *fixture) {
			f.install("1.6.0")
			f.put("/usr/local/bin/theseus", release.StampText("theseus", "1.5.0"))
		},
		"merge /etc/systemd/system/theseusd.service.theseus-new": func(f *fixture) {
			f.install("1.7.0")
			f.put("/etc/systemd/system/theseusd.service"+hostself.NewSuffix, "")
		},
	} {
		f := newFixture(t)
		change(f)
		f.expect(0, note)
	}
}

func TestWatcher_BrokenHelper(t *testing.T) {
	f := newFixture(t)
	f.refusal = model.Problemf(model.Malformed, "it does not start")
	f.expect(1, "it does not start")
	if strings.Contains(f.Note(), "sudo") {
		t.Errorf("the note advises an installation: %s", f.Note())
	}
}

func TestWatcher_Retries(t *testing.T) {
	f := newFixture(t)
	f.refusal = errors.New("another key")
	f.expect(1, "another key; the member tries again")
	f.last.next = time.Now().Add(lastRetry)
	f.expect(1, "another key")
	f.refusal = nil
	f.put(hostpatch.HostKeysFile, "the right key")
	f.expect(2, "has begun")

	f.last.next = time.Now().Add(lastRetry)
	f.install("1.6.0")
	f.put(hostself.WorkDir+"/plan.json", `{"version": "1.6.0", "failure": "dpkg failed"}`)
	f.expect(2, "is not finished: dpkg failed")
	f.last.next = time.Now().Add(-time.Second)
	f.expect(3, "is not finished")
}
