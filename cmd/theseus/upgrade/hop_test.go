package upgrade

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/model"
)

func TestNextStep_AdviceAfterFailedHop(t *testing.T) {
	for _, c := range []struct {
		err  error
		want string // "" if no advice is added
	}{
		{run.FollowEnd(client.Upgrade{}, context.Canceled), "the same command resumes"},
		{&model.Error{Code: 503}, "the same command resumes"},
		{&model.Error{Code: 409}, "is refused until"},
		{cli.UsageOf("theseus", errors.New("bad option")), "correct the options"},
		{&run.Failed{}, "--force"},
		{run.Failure(&cli.App{}, client.Upgrade{RollBack: model.BackFailed, Raw: []byte("{}")}), ""},
		{model.Problemf(model.Conflict, "paused"), ""},
	} {
		if got := nextStep(c.err, client.Upgrade{}); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%#v: got %q, want %q", c.err, got, c.want)
		}
	}
}
