package patch

import (
	"os"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestNote(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Fails(wholeHost.KeepNote([]byte("a")), "not enabled")
		hosttest.EnabledDebian(h)
		h.Check(wholeHost.KeepNote([]byte("a")))
		h.Fails(wholeHost.KeepNote(make([]byte, host.NoteLimit+1)), "at most")
		fakehost.Equal(h, string(hosttest.Must(wholeHost.Note())), "a")
		fakehost.Equal(h, hosttest.Must(os.Stat(noteFile)).Mode(), 0o600)
		h.Check(wholeHost.KeepNote(nil))
		fakehost.Equal(h, hosttest.Must(wholeHost.Note()), nil)
	})
}
