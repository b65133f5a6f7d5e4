package manifest

import (
	"strings"
	"testing"

	"github.com/Masterminds/semver/v3"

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
		{"3.4.23", "old", "3.4.16", "from field"},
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

func TestCompare_NonSemverVersions(t *testing.T) {
	rising := []string{"1.1.1", "1.1.1a", "1.1.1w", "1.1.1za", "1.2", "1.2.0.4-rc.1", "1.2.0.4", "1.2.0.10", "1.2.1", "1.8.0_92", "1.8.0_392",
		"9.2", "9.2p1", "9.2p2", "9.2p10", "9.3", "1:10.11.9", "1:10.11.18", "10.11.19", "17beta2", "17~beta10", "17rc1", "17.0", "42", "20240101"}
	for i, a := range rising {
		if err := checkVersion(a); err != nil {
			t.Error(err)
		}
		for j, b := range rising {
			if Lower(a, b) != (i < j) || SameVersion(a, b) != (i == j) {
				t.Errorf("%s and %s: %d", a, b, Compare(a, b))
			}
		}
	}
	if !SameVersion("1:10.11.18", "10.11.18") || !SameVersion("1.2.0.0", "1.2") || !Lower("1:9.0", "2:1.0") {
		t.Error("an epoch must count only if both have one, and a trailing zero never")
	}
	for _, text := range []string{"", "latest", "3f2a9c1", "1..2", "1.2 ", "1.2/..", "1:", "404 Not Found", "1.2.3.99999999999999999999"} {
		if checkVersion(text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestCompare_Prereleases(t *testing.T) {
	for _, rising := range [][]string{
		{"1.9", "2.0.0.dev1", "2.0.0a1", "2.0.0a10", "2.0.0b3", "2.0.0rc1", "2.0.0", "2.0.0.post1", "2.0.1a1"},
		{"1.0.0-dev9", "1.0.0-dev10", "1.0.0-beta2", "1.0.0-RC1", "1.0.0-rc9", "1.0.0-rc10", "1.0.0-rc.11", "1.0.0"},
		{"3.0.0.Beta1", "3.0.0.M2", "3.0.0-M10", "3.0.0.CR1", "3.0.0.RC2", "3.0.0-SNAPSHOT", "3.0.0.Final"},
		{"3.4.0.preview1", "3.4.0-preview2", "3.4.0.rc1", "3.4.0"},
		{"1.1.1", "1.1.1a", "1.1.1b", "1.1.1c", "1.1.1m", "1.1.1w"},
		{"1.2.3-9-gf00", "1.2.3-10-gabc"},
		{"1.0.0-alpha", "1.0.0-alpha.1", "1.0.0-alpha.beta", "1.0.0-beta", "1.0.0-beta.2", "1.0.0-beta.11"},
	} {
		for i, a := range rising {
			for j, b := range rising {
				if Lower(a, b) != (i < j) || SameVersion(a, b) != (i == j) {
					t.Errorf("%s and %s: %d", a, b, Compare(a, b))
				}
			}
		}
	}
	if !SameVersion("2.0.0b3", "2.0.0-beta.3") || !SameVersion("2.0.0rc1", "2.0.0-RC1") {
		t.Error("the spelling of a prerelease must not count")
	}
	if !Prerelease("5.0a1") || Prerelease("3.3a") {
		t.Error("a letter makes a prerelease only with a number after it")
	}
}

func TestFrom_NonSemverVersions(t *testing.T) {
	for _, c := range []struct{ from, in, out string }{
		{">= 1.2.0.4, < 1.3", "1.2.0.4", "1.2.0.3"},
		{">=1.2.0.4 <1.3", "1.2.9", "1.3.0.1"},
		{"1.2.x", "1.2.0.4", "1.3.0.1"},
		{"> 9.2p1 || 8.x", "8.4p1", "9.2p1"},
		{"9.2p1 - 9.4p1", "9.3", "9.4p2"},
		{">= 1:10.11.18", "10.11.18", "10.11.17"},
		{">= 10.11", "1:10.11.18", "1:10.6.1"},
		{"41 - 42", "41", "40"},
		{">= 2.0.0-rc9", "2.0.0-rc10", "2.0.0-rc8"},
		{"~2.0.0-rc9", "2.0.0rc10", "2.0.0b10"},
		{">= 2.0.0b3, < 2.1", "2.0.0", "2.0.0a4"},
		{">= 2.0", "2.0.0", "2.0.0b3"},
	} {
		if in, out := MayFollow("99", c.from, c.in), MayFollow("99", c.from, c.out); in != nil || out == nil || !strings.Contains(out.Error(), "may only follow") {
			t.Errorf("%+v: %v and %v", c, in, out)
		}
	}
	for _, from := range []string{"~9.2p1", ">= 9.2p1 ||", ">=", "9.2p1 or so"} {
		if CheckFrom(from) == nil {
			t.Errorf("%q is accepted", from)
		}
	}
}

// Semantic versions without a prerelease keep their order, and all other versions sort consistently among them.
func FuzzCompare(f *testing.F) {
	f.Add("1.0.0-rc.1", "v1.0+x", ">= 1.0.0.1")
	f.Add("9.2p1", "1:9.2.0.4~rc1", "9.x || 1 - 2p1")
	f.Fuzz(func(t *testing.T, a, b, from string) {
		_ = MayFollow(a, from, b) // must not panic
		one, errA := semver.NewVersion(a)
		other, errB := semver.NewVersion(b)
		plain := errA == nil && errB == nil && one.Prerelease()+other.Prerelease() == ""
		misplaced := plain && Compare(a, b) != one.Compare(other)
		if misplaced || Compare(a, b) != -Compare(b, a) {
			t.Errorf("%q and %q: %d", a, b, Compare(a, b))
		}
	})
}
