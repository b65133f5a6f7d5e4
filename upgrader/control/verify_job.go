package control

import (
	"context"
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/jobs"
)

// VerifyAction is the job that verifies every member.
const VerifyAction = "verify"

// Job runs Verify and logs the results. It fails if there are findings.
func (v *Verifier) Job(ctx context.Context, a *jobs.Attempt) error {
	r, err := v.Verify(ctx)
	if err != nil {
		return err
	}
	for _, m := range r.Members {
		if m.OK {
			a.Log("%s: wrote and read on %s", m.Name, m.Version)
		}
	}
	for _, s := range r.Services {
		for _, h := range s.Hosts {
			if h.OK {
				a.Log("%s: %s %s is healthy", h.Name, s.Name, h.Version)
			}
		}
	}
	for _, f := range r.Findings {
		a.Log("%s", f)
	}
	if !r.OK {
		return fmt.Errorf("%s: see the log of the job", model.Counted(len(r.Findings), "finding"))
	}
	return a.Save(ctx, int64(len(r.Members)), int64(len(r.Members)), "")
}
