package rootcall

import (
	"os"
	"testing"

	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
	"github.com/theseusd/theseus/model"
)

func TestCheckDirectAccess_User(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		h.Check(os.Chmod(FakeApp.Dir(), 0o777))
		h.AsNobody(func() {
			h.Fails(checkDirectAccess(FakeApp, records.Adoption{RunAs: "root"}), "run as the user root")
			h.Check(checkDirectAccess(FakeApp, records.Adoption{RunAs: "nobody"}))
		})
	})
}

func TestFrozen_OldHelperHasUnknownFixes(t *testing.T) {
	var a Response
	a.Frozen.Packages = []model.PackageChange{{Name: "lib", From: "1", To: "2"}}
	if got := a.frozen(false).Fixes; len(got) != 1 || got[0].Unknown == "" {
		t.Errorf("got %v, want unknown ids", got)
	}
}
