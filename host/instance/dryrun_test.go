package instance

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model/manifest"
)

func TestDryRun_Answers(t *testing.T) {
	for _, c := range []struct {
		command manifest.Command
		outcome shell.Outcome
		ok      bool
		want    string
	}{
		{manifest.Healthy, shell.Outcome{Stdout: "text"}, true, "yes"},
		{manifest.Healthy, shell.Outcome{Failure: "healthy failed"}, false, "failed"},
		{manifest.Leader, shell.Outcome{}, true, "yes"},
		{manifest.Leader, shell.Outcome{Failure: "leader failed"}, true, "no"},
		{manifest.Leader, shell.Outcome{Failure: "leader hung", NoAnswer: true}, false, "hung"},
		{manifest.RunningVersion, shell.Outcome{Stdout: "1.2.3\nmore"}, true, "1.2.3"},
		{manifest.RunningVersion, shell.Outcome{Stdout: "text"}, false, `prints "text"`},
		{manifest.Rank, shell.Outcome{Stdout: "3"}, true, "3"},
		{manifest.Rank, shell.Outcome{Stdout: "text"}, false, `prints "text"`},
	} {
		if got := (Runner{}).answer(t.Context(), manifest.Service{}, c.command, c.outcome); got.OK != c.ok || !strings.HasPrefix(got.Answer, c.want) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
