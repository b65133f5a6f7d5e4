package wiring_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

func (w *world) statuses() map[string]turn.InventoryStatus {
	w.publish()
	return w.host("n1").current.agent.Inventory.Statuses(w.t.Context(), w.picture.Members)
}

func TestStatuses_RebootNeedUnknownAfterError(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n2").crash(time.Hour)
		w.host("n3").errs["Status"] = errors.New("no helper")
		all := w.statuses()
		n3 := all["n3"]
		expect(w, "answers", len(all), 2)
		expect(w, "n3", fmt.Sprintln(n3.NeedsReboot, n3.Unknown, n3.Updates, n3.Leads), "unknown no helper 0 [db]\n")
		expect(w, "n1", all["n1"].NeedsReboot, model.NeedNo)
	})
}

func TestStatuses_NameUnhealthyServices(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.host("n2").sick = true
		w.wait(time.Minute)
		all := w.statuses()
		expect(w, "unhealthy", fmt.Sprint(all["n1"].Unhealthy, all["n2"].Unhealthy), "[] [db]")
	})
}

func TestStatuses_AgeOfSecurityUpdates(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		n2, first := w.host("n2"), w.statuses()["n2"].SecuritySince
		n2.crash(5 * time.Second)
		w.wait(time.Minute)
		expect(w, "after a restart", w.statuses()["n2"].SecuritySince, first)
		n2.system.installed = true
		expect(w, "after the patch", w.statuses()["n2"].SecuritySince, "")
		n2.system.installed = false
		expect(w, "the next update is newer", w.statuses()["n2"].SecuritySince > first, true)
	})
}

// The clock is simulated.
func TestQuickStatuses_SlowAndDeadHosts(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.statuses()
		w.host("n2").system.statusTakes.Store(int64(15 * time.Second))
		w.host("n3").crash(time.Hour)
		began := time.Now()
		all := w.host("n1").current.agent.Inventory.QuickStatuses(w.t.Context(), w.picture.Members)
		expect(w, "within a second", time.Since(began) < time.Second, true)
		expect(w, "answers", len(all), 2)
		expect(w, "n1 is new", all["n1"].AsOf, "")
		expect(w, "n2 is marked as old", fmt.Sprint(all["n2"].Updates, all["n2"].AsOf != ""), "1 true")
		w.host("n2").system.statusTakes.Store(0)
		w.wait(time.Minute)
	})
}

func TestQuickStatuses_LongListRefreshesLater(t *testing.T) {
	inWorld(t, 33, func(w *world) {
		list := func() string {
			defer w.wait(2 * time.Second)
			w.publish()
			n2 := w.host("n1").current.agent.Inventory.QuickStatuses(w.t.Context(), w.picture.Members)["n2"]
			return fmt.Sprint(n2.Updates, n2.AsOf != "")
		}
		expect(w, "without a known state", list(), "1 false")
		w.host("n2").system.installed = true
		expect(w, "the known state", list(), "1 true")
		expect(w, "the next list", list(), "0 true")
	})
}

// The clock is simulated.
func TestCollectReports_OnlyChangedHosts(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := w.host("n2")
		watcher := n2.current.agent.Inventory
		collect := func(stamp string) int {
			watcher.PackageStamp = func() string { return stamp }
			w.publish()
			w.host("n1").current.agent.Inventory.CollectReports(w.t.Context(), w.picture.Members)
			return watcher.HostStatus().Updates
		}
		w.host("n3").crash(time.Hour)
		began := time.Now()
		expect(w, "a host that has never reported", collect("a"), 1)
		expect(w, "within a second", time.Since(began) < time.Second, true)
		n2.system.installed = true
		expect(w, "the same stamp", collect("a"), 1)
		expect(w, "after a patch", collect("b"), 0)
	})
}
