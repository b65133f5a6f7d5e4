package self

import (
	"context"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/upgrader/self/binary"
)

// An attempt from before a reboot must be prepared again. It has no watcher, so a new binary that
// hangs would not be reverted.
func TestPreparedSwap_ResetByReboot(t *testing.T) {
	boot, err := binary.BootID()
	if err != nil {
		t.Fatal(err)
	}
	x := Exchange{Own: &binary.Own{Path: filepath.Join(t.TempDir(), "theseusd")}}
	for kernel, want := range map[string]int{boot: 2, "another": 0} {
		if err := x.Own.Records().Begin(binary.Attempt{V: binary.SidecarVersion, Upgrade: "u", Number: 2, Kernel: kernel}); err != nil {
			t.Fatal(err)
		}
		if got := x.Armed("u"); got != want {
			t.Errorf("armed in boot %s: attempt %d, want %d", kernel, got, want)
		}
	}
}

// fakeProcess is a Process and a Watcher that records its calls.
type fakeProcess struct {
	Process
	calls []string
	edits []string
}

func (l *fakeProcess) PendingEdits() []string { return l.edits }

func (l *fakeProcess) LameDuck() { l.calls = append(l.calls, "drains") }

func (l *fakeProcess) Leaving(time.Duration) error { l.calls = append(l.calls, "leaves"); return nil }

func (l *fakeProcess) Reexec(context.Context, func() error) error {
	l.calls = append(l.calls, "is executed again")
	return nil
}

// The watcher must be told of a restart, as of a swap, because shutting down may take longer than
// the heartbeat timeout.
func TestRestart_NotifiesWatcher(t *testing.T) {
	l := &fakeProcess{}
	err := Exchange{Process: l, Watcher: l}.Restart(t.Context())
	if want := []string{"drains", "leaves", "is executed again"}; err != nil || !slices.Equal(l.calls, want) {
		t.Errorf("calls %q, %v", l.calls, err)
	}
}

func TestReexec_RefusedByPendingEdit(t *testing.T) {
	for name, leave := range map[string]func(Exchange, context.Context) error{
		"restart": Exchange.Restart, "swap": Exchange.Swap,
	} {
		l := &fakeProcess{edits: []string{"a typo"}}
		x := Exchange{Process: l, Watcher: l}
		if err := leave(x, t.Context()); err == nil || err.Error() != "a typo" || len(l.calls) > 0 {
			t.Errorf("%s: calls %q, %v", name, l.calls, err)
		}
	}
}
