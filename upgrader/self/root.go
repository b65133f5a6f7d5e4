package self

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/host/disk"
	hostpatch "github.com/theseusd/theseus/host/patch"
	hostself "github.com/theseusd/theseus/host/self"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/node"
)

// The code in root*.go keeps root's part of Theseus at the cluster's version: the root helper, the CLI and the units. After
// the completion of an upgrade it hands the package to the helper, and until that has installed it, it reports the reason.

const (
	pollInterval = 2 * time.Second
	busyRetry    = 10 * time.Second
	firstRetry   = time.Minute // after a failure; it doubles up to lastRetry
	lastRetry    = time.Hour
)

// RootHelper is the root helper.
type RootHelper interface {
	UpgradeSelf(ctx context.Context, pkg io.ReaderAt, size int64, lists []model.KeyList) error
}

// RootWatcher watches one host.
type RootWatcher struct {
	*node.Node
	Root   string // prefix of every host path
	Helper RootHelper

	programs       programs
	note           atomic.Value // a string
	clusterVersion atomic.Value // a string, as of the last Keep
	keepAfter      time.Time    // only the main loop uses it
	last           rootTry      // only Run uses it
}

// rootTry is the last call of the helper.
type rootTry struct {
	subject string // the version and the pinned keys; a change allows the next call at once
	err     error
	delay   time.Duration
	next    time.Time
}

// NewRootWatcher returns a RootWatcher. Call Run, and Keep in the main loop.
func NewRootWatcher(n *node.Node, root string, helper RootHelper) *RootWatcher {
	w := &RootWatcher{Node: n, Root: root, Helper: helper, programs: programs{root: root, read: map[string]reading{}}}
	w.note.Store("")
	return w
}

// Note returns model.Member.RootNote.
func (w *RootWatcher) Note() string { return w.note.Load().(string) }

// Run watches the host until ctx ends.
func (w *RootWatcher) Run(ctx context.Context) error {
	return jobs.Poll(ctx, pollInterval, w.Log, "compare the root helper with the cluster's version", w.check)
}

func (w *RootWatcher) check(ctx context.Context) error {
	// Only a completion raises the cluster's version. Keep has copied the package before it publishes that.
	target, known := w.clusterVersion.Load().(string)
	if !known {
		return nil
	}
	if release.Older(w.Self.Version, target) {
		target = w.Self.Version
	}
	l := w.programs.look(target)
	if l.String() == "" {
		w.report("")
		return nil
	}
	obstacle, err := w.obstacle(l)
	if err != nil {
		return err
	}
	if obstacle != "" {
		w.report(l.String() + ": " + obstacle)
		return nil
	}
	w.callIfDue(ctx, l)
	l = w.programs.look(target)
	if l.String() != "" {
		w.report(l.String() + ": " + w.progress(l))
	}
	return nil
}

// report sets the note, and adds the units that need a merge.
func (w *RootWatcher) report(note string) {
	var notes []string
	if note != "" {
		notes = append(notes, note)
	}
	for _, path := range w.programs.unmerged() {
		notes = append(notes, fmt.Sprintf("%s has local changes, and was not upgraded: merge %[1]s%s into it, and delete that file",
			path, hostself.NewSuffix))
	}
	note = strings.ToValidUTF8(strings.Join(notes, "; "), "\uFFFD")
	if w.note.Swap(note) != note {
		w.Loop.Wake()
	}
}

// obstacle returns why the helper is not called, with the remedy, or "".
func (w *RootWatcher) obstacle(l lag) (string, error) {
	switch {
	case !l.wantsPackage():
		return w.byHand(l), nil
	case !disk.Exists(w.kept(l.target)):
		return "the member does not have that package, so " + w.byHand(l), nil
	case !disk.Exists(w.Root + hostpatch.HostKeysFile):
		return "root has pinned no key, so run `sudo theseus setup --self-upgrade` there; or " + w.byHand(l), nil
	}
	p, err := w.Look()
	if err != nil {
		return "", err
	}
	out := slices.ContainsFunc(p.Estate().Leases(), func(l lease.Lease) bool { return l.Host == w.Self.ID })
	if out { // a restart of the helper would interrupt the calls of the turn
		return "the installation waits for the end of the host's turn or maintenance", nil
	}
	return "", nil
}

func (w *RootWatcher) callIfDue(ctx context.Context, l lag) {
	subject := l.target + disk.FilesKey(w.Root+hostpatch.HostKeysFile)
	if w.last.subject != subject {
		w.last = rootTry{subject: subject}
	}
	if time.Now().Before(w.last.next) {
		return
	}
	if w.last.next.IsZero() {
		w.report(l.String() + ": the root helper is checking the package, and then installs it by itself")
	}
	w.last.err = w.call(ctx, l.target)
	if model.KindOf(w.last.err) == model.Conflict {
		w.last.next = time.Now().Add(busyRetry)
		return
	}
	if w.last.err != nil && ctx.Err() == nil {
		w.Log.Warn("the root helper does not install the package", "version", l.target, "error", w.last.err)
	}
	w.last.delay = min(max(2*w.last.delay, firstRetry), lastRetry)
	w.last.next = time.Now().Add(w.last.delay)
}

func (w *RootWatcher) call(ctx context.Context, version string) error {
	lists, err := fsm.Read(w.Records, (*fsm.View).KeyLists)
	if err != nil {
		return err
	}
	pkg, err := os.Open(w.kept(version))
	if err != nil {
		return err
	}
	defer pkg.Close()
	info, err := pkg.Stat()
	if err != nil {
		return err
	}
	return w.Helper.UpgradeSelf(ctx, pkg, info.Size(), lists)
}

// progress describes the result of the last call.
func (w *RootWatcher) progress(l lag) string {
	again := "; the member tries again within an hour; or " + w.byHand(l)
	switch err := w.last.err; {
	case model.KindOf(err) == model.Conflict:
		return "the member waits, because " + err.Error()
	case model.KindOf(err) == model.Malformed: // the new programs do not work, so nobody should install them
		return err.Error()
	case err != nil:
		return err.Error() + again
	case l.failure != "":
		return l.failure + again
	}
	return "the installation has begun; if this note stays, see `journalctl -u theseus-self-upgrade` there"
}
