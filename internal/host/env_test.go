package host_test

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/internal/service/records"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
)

func TestInspect_EnvWarnings(t *testing.T) {
	t.Parallel()
	f, image := adopted(t)
	f.write(f.root+records.EnvDir+"/app.env", "export URL=x\nPASSWORD=hunter2\n")
	f.wantRunning("1.0.0")
	f.wantText(fmt.Sprint(Must(f.Inspect(t.Context(), "app", image)).Findings), "app.env, line 1: this line is skipped", "every user can read the secrets")
}
