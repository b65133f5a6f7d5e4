package manifest

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestCompareVersions(t *testing.T) {
	for _, c := range []struct {
		a, b        string
		same, lower bool
	}{
		{"15.20", "v15.20.0", true, false},
		{"15.2", "15.20", false, true},
		{"15.10", "15.9", false, false},
		{"1.0.0-rc.1", "1.0.0", false, true},
		{"unknown", "unknown", false, false},
		{"unknown", "1.0", false, false},
	} {
		if same, lower := SameVersion(c.a, c.b), Lower(c.a, c.b); same != c.same || lower != c.lower {
			t.Errorf("%s and %s: same %v, lower %v", c.a, c.b, same, lower)
		}
	}
}

func TestMayFollow(t *testing.T) {
	for _, c := range []struct{ next, from, running, want string }{
		{"3.4.23", "", "3.4.16", ""},
		{"3.4.23", "< 3.0", "3.4.23", ""},
		{"3.4.23", ">= 3.3, < 3.5", "3.3.15", ""},
		{"3.4.23", ">= 3.3, < 3.5", "3.4.0-rc.1", ""},
		{"15.20", "15.x", "15.18", ""},
		{"16.0", "16.x", "15.20", "may only follow versions 16.x"},
		{"3.4.23", "", "3.3.15", "not in the release line"},
		{"3.4.16", "*", "3.4.23", "is lower than"},
		{"3.4.23", "", "unknown", "cannot be read"},
		{"3.4.23", "old", "3.4.16", "field from"},
	} {
		err := MayFollow(c.next, c.from, c.running)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestRollbackOf(t *testing.T) {
	for _, c := range []struct {
		running    string
		rule, want model.RollbackRule
	}{
		{"3.4.16", "", model.RollbackAlways},
		{"3.3.15", "", model.RollbackUntilLast},
		{"2.4.0", "", model.RollbackUntilLast},
		{"3.4.16", model.RollbackNever, model.RollbackNever},
	} {
		if got := RollbackOf(model.ServiceBuild{Version: "3.4.23", Rollback: c.rule}, c.running); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
