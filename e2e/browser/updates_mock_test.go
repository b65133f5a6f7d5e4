package browser

import (
	"fmt"
	"maps"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// markup stands for a reason or a label that must stay text.
const markup = "<img src=x> `theseus backup create`"

func inHours(hours int) string {
	return model.Stamp(time.Now().Truncate(time.Hour).Add(time.Duration(hours) * time.Hour))
}

func hostNames(from, to int) (names []string) {
	for i := from; i < to; i++ {
		names = append(names, fmt.Sprint("host", i))
	}
	return names
}

// mockUpdates has updates in each stage.
func mockUpdates() (all []model.PendingUpdate) {
	add := func(state model.UpdateState, run, arrives, why string, sources ...string) {
		for i, source := range sources {
			judged := model.JudgedUpdate{Source: source, Version: "3.0.17-1~deb12u2", Packages: []string{source}, State: state, Why: why}
			all = append(all, model.PendingUpdate{JudgedUpdate: judged, Security: i%9 == 1, Hosts: hostNames(40, 100), Run: run, Arrives: arrives})
		}
	}
	add(model.UpdateUnproven, "", inHours(200), "host80 does not have it yet", "curl", "tzdata")
	add(model.UpdateBaking, "staging", inHours(70), "it has baked for 2h of 72h", "postgresql-15", "linux-signed-amd64")
	add(model.UpdateUnapproved, "staging", "", "nobody has approved it", "haproxy", "openssl")
	add(model.UpdateHeld, "", "", "the host holds it with apt-mark", "docker.io")
	for i := range 94 {
		add(model.UpdateProven, "prod", inHours(0), "", fmt.Sprint("library", i))
	}
	return all
}

type wordedUpdate struct {
	model.PendingUpdate
	Word  string `json:"word"`
	Shown string `json:"shown"`
}

// worded adds the words for people, as the API does.
func worded(updates []model.PendingUpdate) (all []wordedUpdate) {
	for _, u := range updates {
		all = append(all, wordedUpdate{u, view.UpdateWord(u.JudgedUpdate), view.UpdateReason(u.JudgedUpdate)})
	}
	return all
}

func mockStatus() model.Patching {
	call := func(cause model.WaitCause, summary, command, on string) model.OperatorCall {
		return model.OperatorCall{Key: string(cause), Summary: summary, Command: command, On: on,
			Wait: &model.PatchWait{Cause: cause, Run: "staging", Hosts: []string{"host80"}, Since: inHours(-30)}}
	}
	status := model.Patching{Behind: hostNames(40, 100), Summary: "40 of 100 hosts up to date", Next: "patch prod waits for host44"}
	status.Calls = []model.OperatorCall{
		call("alert-bake", "the bake waits for the alert "+markup, "theseus alerts list", ""),
		call("approval", "2 updates wait for an approval", "theseus host updates", ""),
		call("suspects", "it is unknown which of redis, zlib is at fault", "theseus host withhold", ""),
		call("security-held", "the security update of docker.io has missed two cycles", "sudo apt-mark unhold docker.io", "host80"),
	}
	for week := range 6 {
		status.Windows = append(status.Windows, model.PatchWindow{Schedule: "weekly", From: inHours(week*168 + 6), Until: inHours(week*168 + 9)})
	}
	status.Windows[2].Blackouts = []string{"fair"}
	return status
}

// answersOfUpdates adds the answers that the first view of an estate needs.
func answersOfUpdates() map[string]any {
	updates := mockUpdates()
	list := model.ApprovalList{Run: "staging", Required: true, Digest: "sha256:shown",
		ReliesOn: "the bake relies on probes (etcd); it lacks logins, an own test (`healthy` in host.yaml on host0), alerts"}
	for _, u := range updates[2:] {
		list.Updates = append(list.Updates, model.ApprovalUpdate{JudgedUpdate: u.JudgedUpdate, Security: u.Security, Hosts: u.Hosts,
			Bake: model.Baked, From: []string{"0.9"}, Superseded: model.NeedNo})
	}
	risky := &list.Updates[0]
	risky.Bake, risky.Superseded, risky.SupersededBy = model.BakeUntried, model.NeedYes, "9.1"
	risky.CVEs, risky.CVEsUnknown = []string{"CVE-2027-1"}, "a changelog is missing"
	risky.Restarts, risky.Reboot = []string{"etcd"}, true
	plan := model.HostPlan{OK: true, Findings: []model.Finding{{Name: "options", Severity: model.Advice, What: "this patch skips staging"}}}
	for _, name := range hostNames(0, 100) {
		work := model.HostWork{Packages: []model.PackageChange{{Name: "curl", From: "1", To: "2"}}}
		plan.Hosts = append(plan.Hosts, model.PlannedHost{Name: name, HostWork: work})
	}
	suspect := func(name string) model.Withheld {
		version := model.PackageVersion{Package: name, Version: "1+b1"}
		return model.Withheld{PackageVersion: version, Reason: markup, Run: "staging", At: inHours(-30)}
	}
	schedule := model.PatchSchedule{Name: "weekly", Window: "Sun 02:00-05:00 UTC", RestartOthers: true,
		Options: &model.PatchOptions{HealthWait: "5m", HoldAfter: 2, First: "env=staging", Bake: "72h", RequireApproval: true}}
	blackout := model.Blackout{Name: "fair", From: inHours(300), Until: inHours(400), On: "env=prod", Reason: markup}
	source := model.AlertSource{Name: "shop", Query: `ALERTS{alertstate="firing"}`}
	answers := answersOf(mockEstate())
	maps.Copy(answers, map[string]any{
		"hosts/status":          mockStatus(),
		"hosts/updates":         map[string]any{"updates": worded(updates), "unknown": []string{"host98"}},
		"hosts/withheld":        []model.Withheld{suspect("redis"), suspect("zlib")},
		"hosts/schedules":       []model.PatchScheduleStatus{{PatchSchedule: schedule, By: "ann", Next: inHours(6)}},
		"blackouts":             []model.BlackoutStatus{{Blackout: blackout, By: "ann", State: model.BlackoutPlanned, Hosts: hostNames(0, 80)}},
		"alerts":                []model.AlertSourceStatus{{AlertSource: source, Firing: []model.Alert{{Series: markup}}}},
		"services":              []model.Service{{Name: "etcd", Members: []model.ServiceMember{{Name: "host98"}}}},
		"runs/staging/approval": list,
		"POST hosts/patch":      plan,
		"POST hosts/undo":       plan,
		"POST hosts/labels":     map[string][]string{"warnings": {"blackouts/fair: it will no longer hold host99"}},
		"DELETE hosts/withheld": map[string][]string{"warnings": {"withheld: later patches may install zlib"}},
	})
	return answers
}
