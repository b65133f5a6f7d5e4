package rollout

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/replay"
)

// rebootEstate reboots hosts in clusters of five with the real tables and commands, and ends the turns in random order.
// It returns the largest number of hosts that were out at once.
func rebootEstate(t *testing.T, size int) (widest int) {
	records, err := replay.New(filepath.Join(t.TempDir(), "records.db"))
	if err != nil {
		t.Fatal(err)
	}
	f := &fleet{t: t, random: rand.New(rand.NewPCG(1, 0)), members: map[string]model.Member{}}
	voters := []string{host(2), host(7), host(12)}
	err = records.Rehearse(func(r *fsm.Rehearsal) error {
		f.records = r
		f.startReboot(size)
		for {
			s := f.observed("leader")
			s.Voters = voters
			s.Estate = lease.Estate{Members: f.members, Runs: []*model.Upgrade{f.up}}
			a, turns := Dispatch(f.up, s), f.up.Turns()
			widest = max(widest, len(turns))
			switch {
			case a.Op != "":
				f.checkLease(a.Body.(fsm.TurnLease).Member, voters)
				f.apply(a.Op, a.Body)
			case len(turns) == 0:
				return nil
			default:
				id := turns[f.random.IntN(len(turns))].Member
				f.apply(fsm.OpTurnStep, fsm.TurnStep{ID: f.up.ID, Member: id, Attempt: 1, From: model.StepWaiting, To: model.StepDone})
			}
		}
	})
	if err := errors.Join(err, records.Close()); err != nil || settledIn(f.up) != size {
		t.Fatalf("%d hosts are done: %v", settledIn(f.up), err)
	}
	return widest
}

func (f *fleet) startReboot(size int) {
	f.apply(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	for i := range size {
		db := model.Instance{Service: "db", Cluster: fmt.Sprint(i / 5), Healthy: true, Leader: i%5 == 0}
		m := model.Member{ID: host(i + 1), Name: host(i + 1), Services: []model.Instance{db}}
		f.members[m.ID] = m
		f.apply(fsm.OpMemberReport, fsm.MemberReport{Member: m})
	}
	up := model.Upgrade{ID: "r", Phase: model.PhaseStaged, Archive: model.Archive{Hosts: &model.HostRun{Reboot: model.RebootAlways}},
		Options: model.Options{Deadline: time.Hour, More: map[string]string{model.OptionParallel: "15%"}}}
	up.Members = HostRows(&up, f.members, nil, "")
	f.apply(fsm.OpHostsStart, fsm.HostsStart{Upgrade: up})
	f.apply(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: up.ID, From: model.PhaseChecking, To: model.PhaseRolling})
}

func (f *fleet) checkLease(id string, voters []string) {
	own := f.members[id].Services[0]
	for _, row := range f.up.Members {
		peer := row.ID != id && f.members[row.ID].Services[0].Cluster == own.Cluster
		bothVote := slices.Contains(voters, id) && slices.Contains(voters, row.ID)
		if (peer || bothVote) && f.up.TurnOf(row.ID) != nil || peer && own.Leader && !Finished(row) {
			f.t.Fatalf("%s must wait for %s", id, row.ID)
		}
	}
}

func TestDispatch_FortyHosts(t *testing.T) {
	if widest := rebootEstate(t, 40); widest != 6 {
		t.Errorf("%d hosts were out at once", widest)
	}
}

// n1 has baked for n2. Another run has a turn on some host; n3 shares a cluster with n1.
func TestDispatch_FirstHostInOtherTurn(t *testing.T) {
	for name, c := range map[string]struct {
		out                 string
		ill, catchUp, waits bool
	}{
		"first host":                {out: "n1", waits: true},
		"first host of a catch-up":  {out: "n1", catchUp: true, waits: true},
		"peer of an ill first host": {out: "n3", ill: true, waits: true},
		"peer of a healthy one":     {out: "n3"},
	} {
		t.Run(name, func(t *testing.T) {
			member := func(id, cluster string, healthy bool) model.Member {
				return model.Member{ID: id, Name: id, Services: []model.Instance{{Service: "db", Cluster: cluster, Healthy: healthy}}}
			}
			members := map[string]model.Member{"n1": member("n1", "a", !c.ill), "n2": member("n2", "b", true), "n3": member("n3", "a", true)}
			reboot := func(id string) *model.Upgrade {
				return &model.Upgrade{ID: id, Runs: 1, Phase: model.PhaseRolling, Archive: model.Archive{Hosts: &model.HostRun{Reboot: model.RebootAlways}},
					Options: model.Options{Deadline: time.Hour, More: map[string]string{model.OptionParallel: "2"}}}
			}
			other := reboot("other")
			other.Turn = &model.Turn{Member: c.out, Claimed: true}
			up := reboot("own")
			up.Members = HostRows(up, map[string]model.Member{"n2": members["n2"]}, nil, "")
			if c.catchUp {
				up.Archive.Hosts.Scheduled = &model.ScheduledPatch{Purpose: model.PatchCatchUp, First: []string{"n1"}}
			} else {
				up.Options.First = []string{"n1"}
				up.Bake = &model.Bake{Over: true}
			}
			estate := lease.Estate{Members: members, Runs: []*model.Upgrade{up, other}}
			s := Observed{Me: "n1", Leading: true, Open: true, Members: members, Estate: estate,
				Answered: map[string]bool{"n1": true, "n2": true, "n3": true}}

			if a := Dispatch(up, s); (a.Op == fsm.OpTurnLease) == c.waits {
				t.Errorf("the leader proposes %+v", a)
			}
			if why := Yields(up, Observed{Estate: estate}); (why != "") != c.waits {
				t.Errorf("the run's deadline stands for %q", why)
			}
			up.Turn = &model.Turn{Member: "n2"}
			if a := Dispatch(up, s); (a.Op == fsm.OpTurnWithdraw) != c.waits {
				t.Errorf("with a turn that is not claimed, the leader proposes %+v", a)
			}
		})
	}
}
