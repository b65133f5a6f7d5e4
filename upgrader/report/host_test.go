package report

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestWaiting_DescribesPatchSteps(t *testing.T) {
	wrong := regexp.MustCompile(`upgrade to |upgrade rollback|rolled back|revert|"rollback-possible":true|[a-z]  [a-z]| "[,}\]]|"choices":\[[^\]]*""`)
	stage := func(s model.HostStage) func(*ledger.Picture) {
		return func(p *ledger.Picture) { sample.Turn(p.Default(), "n2", model.StepLeaving).Member("n2").Host.Stage = s }
	}
	for want, change := range map[string]func(*ledger.Picture){
		"the checks and downloads on n1, n2, n3": func(p *ledger.Picture) { p.Default().Phase, p.Default().Runs = model.PhaseChecking, 2 },
		"every host to be healthy":               func(*ledger.Picture) {},
		"n2 to be ready for its turn":            func(p *ledger.Picture) { sample.Turn(p.Default(), "n2", model.StepWaiting) },
		"n2 drains and hands over":               func(p *ledger.Picture) { sample.Turn(p.Default(), "n2", model.StepDraining) },
		"n2, which installs 1 package":           stage(model.HostInstalling),
		"n2, which restarts db":                  stage(model.HostRestarting),
		"n2, which reboots":                      stage(model.HostRebooting),
		"theseus host give-up n2: only if":       stage(model.HostRebooting),
		"theseus host give-up n1: only if":       func(p *ledger.Picture) { sample.Turn(p.Default(), "n1", model.StepDraining) },
		"theseus host give-up n3: only if":       func(p *ledger.Picture) { sample.Turn(p.Default(), "n3", model.StepDraining).Stop = true },
		"n2 to stay healthy for 10s":             func(p *ledger.Picture) { sample.Turn(p.Default(), "n2", model.StepProbation) },
		"paused by eve":                          func(p *ledger.Picture) { p.Default().Paused = &model.Pause{By: "eve"} },
		"stop was requested":                     func(p *ledger.Picture) { p.Default().Stop = true },
		"blocked by: n3 is in maintenance": func(p *ledger.Picture) {
			p.Maintenances = []model.Maintenance{{Member: "n3", By: "eve", Since: "noon"}}
		},
		"a last health check on every host": func(p *ledger.Picture) { sample.Done(p.Default(), "n1", "n2", "n3").Phase = model.PhaseVerifying },
		"the leader to complete it":         func(p *ledger.Picture) { sample.Done(p.Default(), "n1", "n2", "n3").Phase = model.PhaseFinished },
		"n1, n2, n3: patched, restarted db": func(p *ledger.Picture) {
			sample.Done(p.Default(), "n1", "n2", "n3").Phase, p.Default().Completed = model.PhaseFinished, true
		},
		"n2: dpkg failed": func(p *ledger.Picture) {
			sample.At(sample.Done(p.Default(), "n1"), model.StepFailed, "n2").Phase, p.Default().Final = model.PhaseFailed, "n2: dpkg failed"
		},
	} {
		u := sample.Rollout()
		u.From, u.Archive = "", model.Archive{Hosts: &model.HostRun{Patch: true}}
		for i := range u.Members {
			u.Members[i].Image, u.Members[i].Host = "", &model.HostWork{Packages: []model.PackageChange{{Name: "libc6"}}, Restart: []string{"db"}}
		}
		p := ledger.Picture{Cluster: model.Cluster{Version: "1.0.0"}, Members: sample.Members(), Runs: []*model.Upgrade{u}}
		change(&p)
		raw, err := json.Marshal(struct {
			Status  model.Profile
			History PastUpgrade
			Actions []view.Action
		}{Profile(p, p.Default()), detailOf(*u, nil), []view.Action{StartAction(u, false), UnstageAction(u)}})
		if text := string(raw); err != nil || !strings.Contains(text, want) || wrong.MatchString(text) {
			t.Errorf("want %q, and not %q (%v): %s", want, wrong.FindString(text), err, text)
		}
		if err := RefuseRollback(p, p.Default()); err == nil || !strings.Contains(err.Error(), "cannot be undone") {
			t.Errorf("%s: a rollback is refused with %v", want, err)
		}
	}
}
