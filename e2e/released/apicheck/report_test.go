package main

import (
	"testing"

	"github.com/theseusd/theseus/e2e/released"
)

func TestBreakingChanges_DependOnRelease(t *testing.T) {
	some, all := released.All[0], released.All[1]
	for _, c := range []struct {
		release released.Release
		change  string
		breaks  bool
	}{
		{all, "./store/fsm.New: removed", false},
		{all, "./client.New: removed", true},
		{some, "./model.Staged: removed", true},
		{some, "package " + module + "/client: removed", true},
		{some, "package " + module + "/upgrader/jobs: removed", false},
		{all, "./model.ProfileLimit: value changed from 1048576 to 1", true},
		{some, "./model.Backup: old is comparable, new is not", false},
		{all, "./model.Backup: old is comparable, new is not", true},
		{all, "./client.F: changed from *" + module + "/internal/a.T to *" + module + "/internal/os/a.T", false},
		{all, "./client.F: changed from *" + module + "/internal/a.T to *" + module + "/internal/os/a.U", true},
		{all, "./client.F: changed from *" + module + "/a.T to *" + module + "/internal/a.T", true},
		{all, "./client.F: changed from func(T) to func(T)", true},
		{some, "a line in an unknown form", true},
	} {
		if found := breaks(c.release, "- "+c.change+"\n"); (len(found) > 0) != c.breaks {
			t.Errorf("%s, %s: got %q", c.release.Name(), c.change, found)
		}
	}
}
