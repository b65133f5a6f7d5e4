package patch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

var staged = model.PatchSchedule{Window: "Tue 02:00-05:00 UTC", Options: &model.PatchOptions{First: "n1", Bake: "144h"}}

// recordOf returns a host with 600 packages. The first 90 have a version, and an update to 2 if that is 1.
func recordOf(version string) (h patch.Proof) {
	s := patch.Sight{Installed: map[string]string{}}
	for i := range 600 {
		name := fmt.Sprint("p", i)
		s.Installed[name] = "1"
		if i < 90 {
			s.Installed[name] = version
		}
		if i < 90 && version == "1" {
			u := patch.Update{Source: name, Binaries: []model.PackageChange{{Name: name, From: "1", To: "2"}}}
			h.Offers = append(h.Offers, patch.Offer{Update: u, Seen: "2029-12-01T00:00:00Z"})
		}
	}
	h.Observe(s)
	return h
}

func hostCommands(id string, h patch.Proof) []fsm.Command {
	return []fsm.Command{
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: id, Name: "n" + id}}),
		fsm.New(fsm.OpHostState, fsm.HostState{Member: id, State: &model.PatchState{}}),
		fsm.New(fsm.OpHostProof, fsm.HostProof{Member: id, Host: h}),
	}
}

func TestUpdates_StatesAndArrivals(t *testing.T) {
	baked, held := recordOf("2"), recordOf("1")
	baked.Batches[1] = patch.Batch{Settled: 144 * time.Hour}
	held.Offers[0].Binaries[0].LeftOut = system.LeftOutHeld
	monday := time.Date(2029, 12, 31, 12, 0, 0, 0, time.UTC)
	for want, first := range map[string]patch.Proof{
		"[n1] ready 2030-01-01; [n2] unproven 2030-01-08": recordOf("1"),
		"[n2] baking 2030-01-08":                          recordOf("2"),
		"[n2] proven 2030-01-01":                          baked,
		"[n1] held ; [n2] unproven ":                      held,
	} {
		inCluster(t, fsm.Level, func(c *cluster) {
			c.ok(c.SetSchedule(t.Context(), staged, "eve"))
			for _, command := range slices.Concat(hostCommands("1", first), hostCommands("2", recordOf("1"))) {
				c.ok(c.records.Apply(command))
			}
			all, err := c.Updates("p0", monday)
			c.ok(err)
			var got []string
			for _, u := range all.Updates {
				got = append(got, fmt.Sprintf("%s %s %.10s", u.Hosts, u.State, u.Arrives))
			}
			if strings.Join(got, "; ") != want || !slices.Equal(all.Unknown, []string{"n3"}) {
				t.Errorf("got %q and the unknown hosts %q, want %q", got, all.Unknown, want)
			}
			_, err = c.Updates("q0", monday)
			c.refused(err, model.NotFound, "q0")
		})
	}
}

func TestUpdates_RunStillDownloads(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.SetSchedule(t.Context(), staged, "eve"))
		for _, command := range hostCommands("1", recordOf("1")) {
			c.ok(c.records.Apply(command))
		}
		id := c.poll(1, 3)
		now := time.Date(2030, 1, 1, 3, 0, 0, 0, time.UTC)
		all, err := c.Updates("p0", now)
		c.ok(err)
		if u := all.Updates[0]; u.Run != id || u.Arrives != stamp(now) {
			t.Errorf("got %+v", u)
		}
		c.must(fsm.OpUpgradePause, fsm.UpgradePause{ID: id})
		all, err = c.Updates("p0", now)
		c.ok(err)
		if u := all.Updates[0]; u.Arrives != "" || !strings.Contains(u.Why, "is paused") {
			t.Errorf("in a pause, got %+v", u)
		}
	})
}

func BenchmarkUpdates(b *testing.B) {
	for _, size := range []int{10, 100} {
		b.Run(fmt.Sprint(size, " hosts"), func(b *testing.B) {
			commands := append(hostCommands("1", recordOf("2")), fsm.New(fsm.OpPatchSchedule, fsm.PatchSchedule{Schedule: &staged}))
			for i := 2; i <= size; i++ {
				commands = append(commands, hostCommands(fmt.Sprint(i), recordOf("1"))...)
			}
			begin := fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}
			rig.Rehearse(b, func(records *fsm.Rehearsal) {
				for _, command := range slices.Insert(commands, 0, fsm.New(fsm.OpClusterInit, begin)) {
					if err := records.Apply(command); err != nil {
						b.Fatal(err)
					}
				}
				s := &Service{Node: &node.Node{Records: &cluster{records: records}}}
				for b.Loop() {
					if all, err := s.Updates("", time.Now()); err != nil || len(all.Updates) != 90 {
						b.Fatal(len(all.Updates), err)
					}
				}
			})
		})
	}
}

func TestSchedule_CatchUpTakesHostWithoutRecord(t *testing.T) {
	baked := recordOf("2")
	baked.Batches[1] = patch.Batch{Settled: 144 * time.Hour}
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.SetSchedule(t.Context(), staged, "eve"))
		for _, command := range slices.Concat(hostCommands("1", baked), hostCommands("2", recordOf("2"))) {
			c.ok(c.records.Apply(command))
		}
		c.poll(1, 3)
		if order := c.picture().Default().Archive.Hosts; order.Scheduled.Purpose != model.PatchCatchUp || fmt.Sprint(order.Only) != "[3]" {
			t.Errorf("the schedule has started the %s, for %v", order.Title(), order.Only)
		}
	})
}

// The lists of a first host may be older than those of the host that catches up.
func TestCatchUp_IgnoresNothingUnproven(t *testing.T) {
	order := &model.HostRun{Patch: true, Scheduled: &model.ScheduledPatch{Purpose: model.PatchCatchUp}}
	up := &model.Upgrade{Archive: model.Archive{Hosts: order}, Options: model.Options{Ignore: []string{model.IgnoreUnproven}}}
	if terms := (turn.ProofFacts{}).TermsOfRun(up); len(terms.Ignore) > 0 {
		t.Errorf("got %+v", terms)
	}
}

func TestUpdates_FirstHostHasOlderLists(t *testing.T) {
	first, schedule := recordOf("1"), staged
	first.Offers = nil
	schedule.Options = &model.PatchOptions{First: "n1", Bake: "1h", Ignore: []string{model.IgnoreUnproven}}
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.SetSchedule(t.Context(), schedule, "eve"))
		for _, command := range slices.Concat(hostCommands("1", first), hostCommands("2", recordOf("1"))) {
			c.ok(c.records.Apply(command))
		}
		all, err := c.Updates("p0", time.Date(2029, 12, 31, 12, 0, 0, 0, time.UTC))
		c.ok(err)
		if u := all.Updates[0]; u.State != model.UpdateUnproven || u.Arrives != "2030-01-01T03:00:00Z" {
			t.Errorf("got %+v", u)
		}
	})
}
