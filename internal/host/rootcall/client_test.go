package rootcall

import (
	"os"
	"testing"

	"github.com/theseusd/theseus/internal/host/internal/fakehost"
	. "github.com/theseusd/theseus/internal/host/internal/hosttest"
	"github.com/theseusd/theseus/internal/host/records"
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
