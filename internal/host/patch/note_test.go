package patch

import (
	"os"
	"testing"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
)

func TestNote(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Fails(wholeHost.KeepNote([]byte("a")), "not enabled")
		EnabledDebian(h)
		h.Check(wholeHost.KeepNote([]byte("a")))
		h.Fails(wholeHost.KeepNote(make([]byte, host.NoteLimit+1)), "at most")
		fakehost.Equal(h, string(Must(wholeHost.Note())), "a")
		fakehost.Equal(h, Must(os.Stat(noteFile)).Mode(), 0o600)
		h.Check(wholeHost.KeepNote(nil))
		fakehost.Equal(h, Must(wholeHost.Note()), nil)
	})
}
