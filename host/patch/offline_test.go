package patch

import (
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

func TestHostKeys_FollowRevocation(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		key, next := hosttest.NewKey(h.T), hosttest.NewKey(h.T)
		l := OpenLocal(host.Config{Root: "/tmp"})
		_, _, err := l.HostKeys(nil)
		h.Fails(err, "host enable --trusted-key")

		hosttest.Must(Enable(t.Context(), "/tmp"))
		h.Check(errors.Join(PinHostKeys("/tmp", []string{key.Public()}), os.MkdirAll("/tmp"+system.PatchDir, 0o755)))
		want := func(lists []model.KeyList, key staging.Key) {
			t.Helper()
			if got := hosttest.Must(l.followHostKeys(lists)).Keys; !slices.Equal(got, []string{key.Public()}) {
				t.Errorf("got %q, want the key %s", got, key.ID())
			}
		}
		want([]model.KeyList{hosttest.KeyList(model.KeyList{}, next, nil, next)}, key) // not signed by the pinned key
		want([]model.KeyList{hosttest.KeyList(model.KeyList{}, key, []model.TrustedKey{{Name: "stolen", Key: key.Public()}}, next)}, next)
		want(nil, next) // the daemon cannot withdraw that list

		other := hosttest.NewKey(h.T)
		h.Check(AddHostKeys("/tmp", []string{other.Public()}))
		if got := string(hosttest.Must(os.ReadFile("/tmp" + HostKeysFile))); got != key.Public()+"\n"+other.Public()+"\n" {
			t.Errorf("the pinned keys are %q, want the first and the added one", got)
		}
		want(nil, next) // the list still holds

		h.Check(os.Chmod("/tmp"+HostKeysFile, 0o666))
		_, _, err = l.HostKeys(nil)
		h.Fails(err, "host.keys")
	})
}
