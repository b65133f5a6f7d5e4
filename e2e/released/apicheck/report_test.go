package main

import "testing"

func TestBreakingChanges(t *testing.T) {
	for _, c := range []struct {
		change string
		breaks bool
	}{
		{"./store/fsm.New: removed", false},
		{"./client.New: removed", true},
		{"./model.PhaseStaged: removed", true},
		{"package " + module + "/client: removed", true},
		{"package " + module + "/upgrader/jobs: removed", false},
		{"./model.ProfileLimit: value changed from 1048576 to 1", true},
		{"./model.Backup: old is comparable, new is not", true},
		{"./client.F: changed from *" + module + "/internal/a.T to *" + module + "/internal/os/a.T", false},
		{"./client.F: changed from *" + module + "/internal/a.T to *" + module + "/internal/os/a.U", true},
		{"./client.F: changed from *" + module + "/a.T to *" + module + "/internal/a.T", true},
		{"./client.F: changed from func(T) to func(T)", true},
		{"a line in an unknown form", true},
	} {
		if found := breaks("- " + c.change + "\n"); (len(found) > 0) != c.breaks {
			t.Errorf("%s: got %q", c.change, found)
		}
	}
}
