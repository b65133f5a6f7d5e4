package host_test

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
)

func TestInspect_EnvWarnings(t *testing.T) {
	t.Parallel()
	f, image := adopted(t)
	f.write(f.root+records.EnvDir+"/app.env", "export URL=x\nPASSWORD=hunter2\n")
	f.wantRunning("1.0.0")
	f.wantText(fmt.Sprint(hosttest.Must(f.Inspect(t.Context(), "app", image)).Findings), "app.env, line 1: this line is skipped", "every user can read the secrets")
}
