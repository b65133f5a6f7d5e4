package patch

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
)

var monday = time.Date(2091, 1, 1, 0, 0, 0, 0, time.UTC)

// scene has the facts of an estate that needs nobody, four weeks after monday. n1 goes first, and n2 follows.
type scene struct {
	facts
	since string // monday
}

func newScene(t *testing.T) *scene {
	s := &scene{since: model.Stamp(monday)}
	s.now = monday.AddDate(0, 0, 28)
	s.Cluster.Level = fsm.Level
	s.Members = map[string]model.Member{"1": {ID: "1", Name: "n1"}, "2": {ID: "2", Name: "n2"}}
	weekly := model.PatchSchedule{Name: "weekly", Window: "Sun 02:00-05:00 UTC", RestartOthers: true,
		Options: &model.PatchOptions{First: "n1", Bake: "72h"}}
	open, err := timetext.ParseWindow(weekly.Window)
	if err != nil {
		t.Fatal(err)
	}
	status := model.PatchScheduleStatus{PatchSchedule: weekly, Next: stamp(open.Next(s.now))}
	s.schedules = []scheduleFacts{{PatchScheduleStatus: status, open: open, first: []string{"1"}, others: []string{"2"}}}
	s.hosts = []coveredHost{{id: "1", name: "n1", schedules: s.schedules}, {id: "2", name: "n2", schedules: s.schedules}}
	return s
}

// run returns the open patch, and starts it if need be.
func (s *scene) run() *model.Upgrade {
	if len(s.Runs) > 0 {
		return s.Default()
	}
	s.Runs = []*model.Upgrade{{ID: "r", Phase: model.PhaseRolling, Archive: model.Archive{Hosts: &anyPatch},
		Options: model.Options{Deadline: time.Hour},
		Members: []model.Progress{{ID: "1", Step: model.StepDone}, {ID: "2", Step: model.StepWaiting}}}}
	return s.Default()
}

func (s *scene) inTurn() *model.Progress {
	s.run().Turn = &model.Turn{Member: "2", Claimed: true}
	return s.run().Member("2")
}

func (s *scene) failed(id string, stage model.HostStage) *model.Progress {
	s.run().Phase = model.PhaseFailed
	row := s.run().Member(id)
	row.Step = model.StepFailed
	row.Host = &model.HostWork{Packages: updatesOf("a"), Stage: stage, After: model.Boot{ID: "b"}, Undo: &model.HostUndo{}}
	return row
}

func (s *scene) bakes() *model.Bake {
	s.run().Options.First = []string{"1"}
	s.run().Options.More = map[string]string{model.OptionBake: "72h"}
	s.run().Bake = &model.Bake{At: model.Stamp(s.now)}
	return s.run().Bake
}

func (s *scene) stands(cause model.BakeCause, unit string) {
	s.bakes().Wait = &model.BakeWait{Member: "1", Cause: cause, Unit: unit, Since: s.since}
}

func (s *scene) ill(id string, patches ...string) {
	s.Members[id] = model.Member{ID: id, Name: "n" + id, Services: []model.Instance{{Service: "db"}}}
	s.troubles.Open = append(s.troubles.Open,
		model.Trouble{Type: model.NoticeServiceUnhealthy, Service: "db", Since: s.since, Hosts: []model.TroubledHost{{ID: id}}})
	for _, run := range patches {
		s.received = map[string]patch.Received{id: {{Run: run, Patch: run, At: s.since, Undoable: true}}}
	}
}

func (s *scene) refused() {
	s.schedules[0].attempt = model.PatchAttempt{At: s.since, Refusal: "no", Missed: s.since,
		Wait: &model.PatchWait{Cause: model.WaitRefused}}
}

func (s *scene) suspect(names ...string) {
	s.pending = updatesOf(names...)
	for _, name := range names {
		s.suspects = append(s.suspects, model.Withheld{PackageVersion: model.PackageVersion{Package: name, Version: "2"}, Run: "old"})
	}
}

func (s *scene) lacks(name, leftOut string) {
	s.hosts[1].Security = append(s.hosts[1].Security, model.WaitingUpdate{Package: name, Version: "2", LeftOut: leftOut, Since: s.since})
}

func (s *scene) offered(host string, state model.UpdateState, waitsFor ...string) {
	s.updates = append(s.updates, model.PendingUpdate{JudgedUpdate: model.JudgedUpdate{Source: "a", Version: "2", State: state},
		Hosts: []string{host}, WaitsFor: waitsFor, FirstSeen: s.since})
}

// gaveUpOnMaintenance has a scheduled patch that has failed, because the voter n1 is still in a maintenance.
func (s *scene) gaveUpOnMaintenance() {
	up := s.run()
	up.Archive.Hosts = &model.HostRun{Patch: true, Scheduled: &model.ScheduledPatch{Schedule: "weekly"}}
	up.Options.More = map[string]string{model.OptionParallel: "2"}
	up.Phase = model.PhaseFailed
	up.Ended = model.Stamp(monday.Add(time.Hour))
	up.Member("2").Waits = "n1 is in maintenance"
	s.Maintenances = []model.Maintenance{{Member: "1", Step: model.MaintenanceEntered, Since: s.since}}
}

func (s *scene) pause() { s.run().Paused = &model.Pause{By: "eve"} }

func (s *scene) blackout(on string) {
	b := model.Blackout{Name: "holidays", On: on, From: s.since, Until: "2091-03-01T00:00:00Z"}
	s.Holds.Blackouts = []lease.Blackout{{Blackout: b}}
}

func (s *scene) alerts(failure string, series ...lease.Series) {
	seen := lease.AlertsSeen{Since: s.since, Error: failure, Series: series}
	s.Holds.Sources = []lease.AlertSource{{AlertSource: model.AlertSource{Name: "shop"}, Seen: seen}}
}

// waitCases has a case for each row of waitTable: the key of its call or "", a part of its text, and its facts.
var waitCases = map[model.WaitCause]struct {
	key, says string
	arrange   func(*scene)
}{
	"lost": {"lost/2", "give-up n2", func(s *scene) { s.inTurn().Overdue = true }},
	"hung": {"hung/2", "On n2, run", func(s *scene) { s.inTurn().Host = &model.HostWork{Stage: model.HostInstalling, Since: s.since} }},

	"failed":     {"ill/r", "run undo r", func(s *scene) { s.failed("1", "") }},
	"given-up":   {"ill/r", "run undo r", func(s *scene) { s.failed("1", model.HostRebooting).Boot = "earlier" }},
	"unrepaired": {"ill/r", "run stop r", func(s *scene) { s.failed("1", "").Host.Undo = nil }},
	"left-down":  {"ill/old/2", "service show db", func(s *scene) { s.leftDown("2", "old") }},
	"first-lost": {"ill/r", "ha remove n1", func(s *scene) {
		s.bakes()
		s.failed("1", model.HostRebooting)
	}},
	"network": {"network/r", "resume r --ignore network", func(s *scene) {
		s.run().Member("2").Host = &model.HostWork{Wait: &model.PatchWait{Cause: model.WaitNetwork}}
	}},
	"way-back": {"way-back/r", "resume r --ignore undo", func(s *scene) {
		s.run().Options.Ignore = []string{model.IgnoreLosses} // which accepts no lost way back
		s.run().Member("2").Host = &model.HostWork{Wait: &model.PatchWait{Cause: "way-back", Hosts: []string{"n2"}}}
	}},
	"losses":       {"bake/r", "resume r --ignore losses", func(s *scene) { s.stands(model.BakeLosses, "") }},
	"bake-silent":  {"bake/r", "ha remove n1", func(s *scene) { s.stands(model.BakeSilent, "") }},
	"bake-stopped": {"bake/r", "start db.service", func(s *scene) { s.stands(model.BakeStopped, "db.service") }},
	"bake-fault":   {"bake/r", "run undo r", func(s *scene) { s.stands(model.BakeStopped, "needs quotes") }},
	"maintenance": {"maintenance/1", "maintenance exit n1", func(s *scene) {
		s.run()
		s.Maintenances = []model.Maintenance{{Member: "1", Step: model.MaintenanceEntered, Since: s.since}}
	}},
	"maintenance-missed": {"maintenance/1", "maintenance exit n1", (*scene).gaveUpOnMaintenance},

	"paused":    {"paused/r", "run resume r", (*scene).pause},
	"staged":    {"staged/r", "run why r", func(s *scene) { s.run().Phase = model.PhaseStaged }},
	"relapsed":  {"ill/old", "run undo old", func(s *scene) { s.ill("2", "old") }},
	"unhealthy": {"unhealthy/2", "service show db", func(s *scene) { s.ill("2") }},
	"ill-first": {"first/weekly", "run undo old", func(s *scene) {
		s.ill("1", "old")
		s.schedules[0].attempt.Wait = &model.PatchWait{Cause: model.WaitIllFirst, Hosts: []string{"n1"}}
	}},
	"refused":        {"schedule/weekly", "--dry-run --bake 72h --first n1 --restart-others`", (*scene).refused},
	"suspects":       {"suspects/old", "--except PACKAGE", func(s *scene) { s.suspect("a", "b") }},
	"suspect-kernel": {"suspects/old", "--except linux-image-amd64`", func(s *scene) { s.suspect("a", "linux-image-amd64") }},
	"suspect-left": {"suspects/old", "host allow --run old`", func(s *scene) {
		s.suspect("a")
		s.withheld = append(s.withheld, model.Withheld{Downgraded: true, At: s.suspects[0].At})
	}},

	"unproven": {"unproven/weekly", `"Sun 02:00-05:00 UTC" --name weekly --bake 72h --first n1 --ignore unproven --restart-others`,
		func(s *scene) { s.offered("n2", model.UpdateUnproven, "n1") }},
	"security-unavailable": {"overdue/unavailable/a", "a=2 cannot reach n2", func(s *scene) {
		s.offered("n2", model.UpdateUnavailable)
		s.updates[0].Security = true
	}},
	"settings": {"settings", "host.yaml", func(s *scene) { s.hosts[0].Wait = &model.PatchWait{Cause: model.WaitSettings} }},
	"unlisted": {"unlisted", "--on n1", func(s *scene) { s.hosts[0].Wait = &model.PatchWait{Cause: model.WaitUnlisted, Since: s.since} }},
	"source":   {"source", "--dry-run --no-reboot --on n1`", func(s *scene) { s.hosts[0].SourceError = "EXPKEYSIG" }},
	"security": {"overdue/schedule/weekly", "--security", func(s *scene) { s.lacks("a", "") }},
	"security-paused": {"overdue/schedule/weekly", "run resume r", func(s *scene) {
		s.lacks("a", "")
		s.pause()
	}},
	"security-withheld": {"overdue/withheld/a", "host allow a=2", func(s *scene) {
		s.lacks("a", system.LeftOutWithheld)
		s.suspect("a")
		s.withheld = s.suspects
	}},
	"security-held": {"overdue/held/a", "of a, b has", func(s *scene) {
		s.lacks("a", system.LeftOutHeld)
		s.lacks("b", system.LeftOutHeld)
	}},
	"security-excluded": {"overdue/excluded in host.yaml/a", "sudoedit", func(s *scene) { s.lacks("a", system.LeftOutExcluded) }},
	"security-locked":   {"overdue/" + system.LeftOutByDnf + "/a", "/etc/dnf", func(s *scene) { s.lacks("a", system.LeftOutByDnf) }},
	"security-foreign":  {"overdue/" + system.LeftOutForeign + "/a", "policy a", func(s *scene) { s.lacks("a", system.LeftOutForeign) }},
	"security-left-out": {"overdue/kept back/a", "--simulate a=2", func(s *scene) { s.lacks("a", "kept back") }},

	"down": {"down/n2", "ha remove n2", func(s *scene) { s.hosts[1].downSince = s.since }},
	"no-schedule": {"unscheduled", "--on n2`", func(s *scene) {
		s.hosts[1].TakenOver = true
		s.schedules = nil
	}},
	"unscheduled": {"unscheduled", "Run `theseus host schedule`", func(s *scene) {
		s.hosts[1].TakenOver = true
		s.hosts[1].schedules = nil
	}},
	"shared-address": {"shared-address/192.0.2.100", "192.0.2.100 is on n1, n2 at once", func(s *scene) {
		for i := range s.hosts {
			s.hosts[i].Shared = []model.SharedAddress{{Address: "192.0.2.100", Hosts: []string{"n1", "n2"}}}
		}
	}},
	"foreign-restart": {"foreign-restart", "--take-over", func(s *scene) { s.hosts[0].Restart = &model.ForeignRestart{At: stamp(s.now)} }},

	"approval":      {"approval/r", "run approve r --dry-run", func(s *scene) { s.stands(model.BakeApproval, "") }},
	"alerts-silent": {"alerts/shop", "alerts test shop", func(s *scene) { s.alerts("refused") }},
	"alerts-unknown": {"alerts/shop/r", "alerts test shop", func(s *scene) {
		s.run()
		s.alerts("refused")
	}},
	"alert": {"alerts/shop/r", "resume r --ignore alerts", func(s *scene) {
		s.run()
		s.alerts("", lease.Series{Since: s.since})
		s.Holds.Sources[0].On = "n2"
	}},
	"alert-bake": {"alerts/shop/r", "run undo r", func(s *scene) {
		s.stands(model.BakeAlert, "")
		s.alerts("", lease.Series{Since: s.since})
	}},
	"alert-repeated": {"alerts/shop/r", "fired twice", func(s *scene) {
		s.bakes()
		s.run().Members[0].Since = s.since
		s.alerts("", lease.Series{Before: s.since, Last: model.Stamp(s.now)})
	}},
	"blackout": {"", "other hosts at 2091-03-01T00:00:00Z", func(s *scene) {
		s.bakes()
		s.blackout("n2")
		s.schedules = nil
	}},
	"baking-for-approval": {"", "if it is approved", func(s *scene) {
		s.bakes()
		s.run().Options.More[model.OptionRequireApproval] = "true"
	}},

	"working":     {"", "patch r waits for", func(s *scene) { s.inTurn() }},
	"baking":      {"", "other hosts at 2091-02-01T00:00:00Z", func(s *scene) { s.bakes() }},
	"window":      {"", "goes on at 2091-01-29T02:00:00Z", func(s *scene) { s.run().Options.Window = "02:00-03:00 UTC" }},
	"earlier-run": {"", "weekly waits: for r", func(s *scene) { s.schedules[0].Waits = "for r" }},
	"opening":     {"", "starts a patch at 2091-02-04T02:00:00Z", func(*scene) {}},
	"retry": {"", "after this refusal: no", func(s *scene) {
		s.refused()
		s.schedules[0].attempt.Missed = ""
	}},
}

func TestWaitTable(t *testing.T) {
	harmful := regexp.MustCompile(`host allow|ha remove|resume .*--ignore|maintenance exit|sudo (apt-get|dnf)|\b[A-Z]{2,}\b`)
	for _, row := range waitTable() {
		t.Run(string(row.cause), func(t *testing.T) {
			want, known := waitCases[row.cause]
			if !known {
				t.Fatal("add a case to waitCases")
			}
			s := newScene(t)
			want.arrange(s)
			o := s.patching()
			if want.key == "" {
				if len(o.Calls) > 0 || !strings.Contains(o.Next, want.says) {
					t.Errorf("got %+v", o)
				}
				return
			}
			calls := those(o.Calls, func(call model.OperatorCall) bool { return call.Wait.Cause == row.cause })
			if len(calls) != 1 || calls[0].Key != want.key || !strings.Contains(calls[0].Text, want.says) {
				t.Fatalf("got %+v", o.Calls)
			}
			whole := calls[0].Summary
			for _, choice := range calls[0].Wait.Choices {
				whole += choice.String()
			}
			if whole != calls[0].Cause || strings.Contains(row.command, "VERSION") && calls[0].Version == "" {
				t.Errorf("the parts of the call are incomplete: %+v", calls[0])
			}
			if undoes := strings.Contains(calls[0].Text, "run undo"); undoes != (calls[0].Undo != "") {
				t.Errorf("the field Undo does not match the commands: %+v", calls[0])
			}
			command := calls[0].Command
			installs := strings.Contains(command, "host patch") && !strings.Contains(command, "--dry-run")
			if harmful.MatchString(command) || installs && !strings.Contains(command, "--bake 72h --first n1 --restart-others") {
				t.Errorf("%q is not safe to paste", command)
			}
		})
	}
}

func (s *scene) keys() (all []string) {
	for _, call := range s.patching().Calls {
		all = append(all, call.Key)
	}
	return all
}

func TestWaits_Together(t *testing.T) {
	for want, arrange := range map[string]func(*scene){
		"[bake/r paused/r unhealthy/2]": func(s *scene) {
			s.stands(model.BakeSilent, "")
			s.pause()
			s.ill("2")
		},
		"[unhealthy/1 unhealthy/2 schedule/weekly]": func(s *scene) {
			s.ill("1")
			s.ill("2")
			s.refused()
		},
		"[]": func(s *scene) { // as after an allow
			s.offered("n2", model.UpdateUnproven, "n1")
			s.offered("n1", model.UpdateReady)
		},
		"[bake/r/2 bake/r]": func(s *scene) {
			s.stands(model.BakeStopped, "db.service")
			s.run().Bake.MoreWaits = []model.BakeWait{{Member: "2", Cause: model.BakeSilent, Since: s.since}}
		},
		"[ill/r ill/r/2]": func(s *scene) {
			s.failed("1", "")
			s.failed("2", "")
		},
		"[ill/r ill/r/relapsed]": func(s *scene) {
			s.failed("2", "")
			s.ill("1", "r")
		},
		"[ill/later]": func(s *scene) { // the undo of r would do nothing
			s.failed("1", "").Step = model.StepDone
			s.ill("1", "later")
		},
	} {
		s := newScene(t)
		arrange(s)
		if got := fmt.Sprint(s.keys()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestWaits_NotYet(t *testing.T) {
	for _, cause := range []model.WaitCause{"hung", "losses", "bake-silent", "refused", "unproven", "unlisted", "security", "down"} {
		s := newScene(t)
		s.since = model.Stamp(s.now.Add(-time.Second))
		waitCases[cause].arrange(s)
		if o := s.patching(); len(o.Calls) > 0 || o.Waits[0].Cause != cause || o.Waits[0].Since != s.since {
			t.Errorf("%s: %+v", cause, o)
		}
	}
}

// A cause that has cost a window still calls after it. One that has begun since has held nothing up yet.
func TestWaits_BetweenWindows(t *testing.T) {
	for _, cause := range []model.WaitCause{"alert", "alerts-unknown", "maintenance"} {
		for age, calls := range map[time.Duration]bool{72 * time.Hour: true, 12 * time.Hour: false} {
			s := newScene(t)
			s.run().Since = s.since
			s.run().Options.Window = s.schedules[0].Window
			s.since = model.Stamp(s.now.Add(-age))
			waitCases[cause].arrange(s)
			if got := s.keys(); slices.Contains(got, waitCases[cause].key) != calls {
				t.Errorf("%s since %s: the calls are %v", cause, age, got)
			}
		}
	}
}

func TestWaits_MaintenanceAfterFailedRun(t *testing.T) {
	for name, change := range map[string]func(*scene){
		"a later maintenance": func(s *scene) { s.OldestMaintenance().Since = model.Stamp(s.now.Add(-time.Hour)) },
		"a run by hand":       func(s *scene) { s.run().Archive.Hosts.Scheduled = nil },
		"a removed schedule":  func(s *scene) { s.schedules = nil },
		"another failure":     func(s *scene) { s.run().Member("2").Waits = "" },
	} {
		s := newScene(t)
		s.gaveUpOnMaintenance()
		change(s)
		if got := s.keys(); len(got) > 0 {
			t.Errorf("%s: the calls are %v", name, got)
		}
	}
}

func TestWaits_LossesAtLevel10(t *testing.T) {
	s := newScene(t)
	s.run().Wait.Why = "on n1, a route is gone: to accept that for all hosts, run `theseus run resume r --ignore network`"
	if got := fmt.Sprint(s.keys()); got != "[network/r]" {
		t.Errorf("got %s", got)
	}
}

func TestWaits_RefusalBeforeUndo(t *testing.T) {
	for later, want := range map[time.Duration]int{-time.Hour: 1, time.Hour: 0} {
		s := newScene(t)
		s.refused()
		s.Runs = []*model.Upgrade{{Phase: model.PhaseFinished, Ended: model.Stamp(monday.Add(later)),
			Archive: model.Archive{Hosts: &model.HostRun{Patch: true, Undo: true}}}}
		if got := s.keys(); len(got) != want {
			t.Errorf("with an undo %s later: %v", later, got)
		}
	}
}

func TestSummary_PlatformWithoutFirstHost(t *testing.T) {
	for platform, want := range map[patch.Platform]bool{"debian bookworm amd64": false, "": false, "debian trixie amd64": true} {
		s := newScene(t)
		s.platforms = map[string]patch.Platform{"1": "debian bookworm amd64", "2": platform}
		if got := s.patching().Summary; strings.Contains(got, "no first host has the platform "+string(platform)) != want {
			t.Errorf("with n2 on %q: %s", platform, got)
		}
	}
}

func TestWaits_UnprovenAndSuperseded(t *testing.T) {
	for version, want := range map[string]int{"1": 1, "3": 0} {
		s := newScene(t)
		s.offered("n2", model.UpdateUnproven, "n1")
		s.offered("n2", model.UpdateBaking)
		s.updates[1].Version, s.updates[1].Installed = version, []string{"n1"}
		if got := s.keys(); len(got) != want {
			t.Errorf("with version %s on n1: %v", version, got)
		}
	}
}

func TestWaits_IllFirstInTurn(t *testing.T) {
	s := newScene(t)
	s.ill("1", "old")
	s.schedules[0].attempt.Wait = &model.PatchWait{Cause: model.WaitIllFirst, Hosts: []string{"n1"}}
	s.run().Turn = &model.Turn{Member: "1", Claimed: true}
	if keys := s.keys(); len(keys) > 0 {
		t.Errorf("calls %v, although the undo would be refused during that turn", keys)
	}
}

func TestWaits_FailedWithAnotherPatch(t *testing.T) {
	for want, in := range map[string]patch.Installation{
		"theseus run undo r":     {Run: "own", Patch: "own", Undoable: true},
		"theseus run undo other": {Run: "other", Patch: "other", Undoable: true, Packages: updatesOf("a")},
		"theseus run stop r":     {Run: "unrelated", Patch: "unrelated", Undoable: true, Packages: updatesOf("b")},
	} {
		s := newScene(t)
		s.run().Archive.Hosts = &model.HostRun{Patch: true, Continues: "own"}
		s.run().Options.First = []string{"1"}
		s.run().Member("2").Host = &model.HostWork{Packages: updatesOf("a")}
		row := s.failed("1", "")
		row.Host.Packages = nil
		row.Host.Blame = &model.Blame{Packages: updatesOf("a"), InBake: true}
		s.received = map[string]patch.Received{"1": {in}}
		if got := s.call(s.waits()[0], model.Patching{}).Command; got != want {
			t.Errorf("with the updates of the %s patch: %s, want %s", in.Patch, got, want)
		}
	}
}

func TestSummary_PlatformOfFirstHostUnknown(t *testing.T) {
	s := newScene(t)
	s.platforms = map[string]patch.Platform{"2": "debian bookworm amd64"}
	if got := s.untriedPlatforms(); got != nil {
		t.Errorf("names %v, although n1 has yet to report", got)
	}
}

func TestWaits_BakeOfAnotherPatch(t *testing.T) {
	s := newScene(t)
	s.stands(model.BakeFault, "")
	s.run().Member("2").Host = &model.HostWork{Packages: updatesOf("a")}
	s.received = map[string]patch.Received{"1": {{Run: "other", Patch: "other", Packages: updatesOf("a"), Undoable: true}}}
	if got := s.call(s.waits()[0], model.Patching{}); got.Command != "theseus run undo other" || got.Undo != "other" {
		t.Errorf("advises %+v, although that run has installed nothing", got)
	}
}
