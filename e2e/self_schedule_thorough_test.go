//go:build thorough

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestSchedule_SurvivesLeaderChange(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	rest := followers(t, c)
	m := rest[0]
	check(t, c.Staged(ctx, m, archive(t, v110)))
	must[string](t)(c.CLI(ctx, m, "system", "upgrade", "start", "--at", time.Now().Add(time.Hour).Format(time.RFC3339)))
	must[string](t)(c.CLI(ctx, m, "system", "upgrade", "cancel"))
	cancel := lab.Request{Method: "DELETE", Path: lab.RunPath}
	refused(t, must[lab.Answer](t)(c.Do(ctx, m, cancel)), http.StatusNotFound, "no start is scheduled")

	at := time.Now().Add(8 * time.Second)
	check(t, c.Run(ctx, m, fmt.Sprintf(`{"at":%q,"probation":"1h"}`, at.Format(time.RFC3339Nano))))
	check(t, c.Transfer(ctx, rest[1]))

	s := lab.Status{}
	check(t, lab.Until(ctx, "the upgrade to start by itself", func() (_ bool, err error) {
		s, err = c.Status(ctx, m)
		return s.Status == "working", err
	}))
	refused(t, must[lab.Answer](t)(c.Do(ctx, m, cancel)), http.StatusConflict, "started already", "unstage")
	began := stamps(t, s, "started by")
	if len(began) != 1 || began[0].Before(at) {
		t.Errorf("scheduled for %s it started at %v:\n%s", at, began, strings.Join(s.Transcript, "\n"))
	}
	for _, line := range []string{"schedule cancelled by admin", "started by admin, as scheduled"} {
		if !strings.Contains(strings.Join(s.Transcript, "\n"), line) {
			t.Errorf("the transcript lacks %q", line)
		}
	}
}
