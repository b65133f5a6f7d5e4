package turn

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestDescribeDowngrade(t *testing.T) {
	var all []model.PackageChange
	downgrades := map[string]string{}
	for name := range strings.SplitSeq("abcdefghi", "") {
		all = append(all, model.PackageChange{Name: name, From: "1-1", To: "2-1"})
		downgrades[name] = name + "-1-1"
	}
	firstIsSuspect := &model.Blame{Packages: all[:1]}
	undone := func(result model.UndoResult) *model.HostUndo {
		return &model.HostUndo{Result: result, Reverted: []string{"a"}}
	}
	for name, c := range map[string]struct {
		work model.HostWork
		want string
	}{
		"no undo":         {model.HostWork{Packages: all[:2]}, "`sudo dnf downgrade a-1-1 b-1-1`"},
		"suspect":         {model.HostWork{Packages: all, Blame: firstIsSuspect}, "`sudo dnf downgrade a-1-1`"},
		"undo has failed": {model.HostWork{Packages: all[:2], Blame: firstIsSuspect, Undo: undone(model.UndoFailed)}, "`sudo dnf downgrade b-1-1`"},
		"cured":           {model.HostWork{Packages: all, Undo: undone(model.Undone)}, ""},
		"many":            {model.HostWork{Packages: all}, "`sudo dnf downgrade NAME-VERSION...` with those that `theseus run show -o wide` lists"},
	} {
		if _, got, _ := strings.Cut(describeDowngrade(c.work, downgrades), ": "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	delete(downgrades, "a")
	if got := describeDowngrade(model.HostWork{Packages: all, Blame: firstIsSuspect}, downgrades); got != "" {
		t.Errorf("the suspect cannot go back: got %q", got)
	}
	if got := describeDowngrade(model.HostWork{Packages: all}, nil); got != "" {
		t.Errorf("with apt: got %q", got)
	}
}
