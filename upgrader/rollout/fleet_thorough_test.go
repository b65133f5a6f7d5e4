//go:build thorough

package rollout

import "testing"

func TestWaves_ThousandHosts(t *testing.T) {
	small, large := runFleet(t, 100, "25%", 0, 1), runFleet(t, 1000, "25%", 0, 1)
	t.Logf("100 hosts: %d commands; 1,000 hosts: %d commands, %d waves of up to %d, %d turns given back", small.commands, large.commands, large.up.Waves, large.widest, large.givenBack)
	if large.running("new") != 1000 || large.widest < 200 || large.widest > 250 {
		t.Errorf("%d hosts were upgraded (%s), in waves of up to %d", large.running("new"), large.up.Final, large.widest)
	}
	if back := runFleet(t, 1000, "10%", 400, 2); back.running("old") != 1000 {
		t.Errorf("after a bad version %d hosts run the old one (%s)", back.running("old"), back.up.Final)
	}
	few, many := small.perHost(), large.perHost()
	t.Logf("messages for each of 100 hosts: %+v; of 1,000: %+v", few, many)
	if many.probes > 12*few.probes {
		t.Error("a host's probes grow faster than the cluster")
	}
	if large.commands > 11*small.commands {
		t.Error("the number of commands grows faster than the hosts")
	}
}

// messages is a host's mean traffic in a run.
type messages struct {
	proposed float64 // commands that it sends to the leader
	entries  float64 // log entries that it receives
	probes   float64 // surveys that it answers: the leader's before each wave, and each host's before its drain
}

func (f *fleet) perHost() messages {
	return messages{float64(f.commands) / float64(len(f.members)), float64(f.commands), float64(f.up.Waves + f.drains)}
}

func TestDispatch_ThousandHosts(t *testing.T) {
	if widest := rebootEstate(t, 1000); widest != 150 {
		t.Errorf("%d hosts were out at once", widest)
	}
}
