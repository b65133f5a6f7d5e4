package browser

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// shopUpgrade is an upgrade of the service shop, whose only host is done.
func shopUpgrade(phase model.Phase) *model.Upgrade {
	archive := model.Archive{Service: "shop", Version: "2.0.0",
		Services:   []model.ServiceBuild{{Name: "shop", Version: "2.0.0", Image: "new"}},
		Migrations: []model.Migration{{Name: "prices", Phase: model.Migrate, Service: "shop"}}}
	return &model.Upgrade{ID: "u", Runs: 1, From: "1.0.0", Phase: phase, Since: inHours(0), Archive: archive,
		Members: []model.Progress{{ID: "n1", Service: "shop", Step: model.StepDone, From: "1.0.0"}}}
}

// watchShop logs in to a cluster with that upgrade. job may be nil.
func watchShop(t *testing.T, up *model.Upgrade, job *model.Job) operator {
	host := model.Member{ID: "n1", Name: "n1", Services: []model.Instance{{Service: "shop", Version: "2.0.0"}}}
	p := ledger.Picture{Runs: sample.Runs(up), Jobs: sample.Jobs(up, job), Members: map[string]model.Member{"n1": host}}
	answers := answersOf(p)
	var jobs []model.Job
	if job != nil {
		jobs = append(jobs, *job)
		answers["jobs/"+job.ID] = job
	}
	profile := report.Profile(p, up)
	profile.Params["migration"] = report.Migrations(p.Cluster, up, jobs)
	answers["profiles/"+model.TrackingProfile] = profile
	answers["info"] = model.Info{Errors: []string{}}
	answers["jobs"] = jobs
	return newOperator(t, answers, Desk)
}

func pricesJob(state model.JobState) *model.Job {
	return &model.Job{ID: "prices-7", Action: "prices", State: state, Done: 30, Total: 120,
		Log:       []string{inHours(0) + " " + markup},
		Migration: &model.JobMigration{Upgrade: "u", Phase: model.Migrate, Service: &model.ServiceJob{Service: "shop"}}}
}

// shows is like sees for texts that must be there already.
func (o operator) shows(texts ...string) {
	o.t.Helper()
	shown, err := o.Text()
	o.check(err)
	for _, text := range texts {
		if !strings.Contains(shown, text) {
			o.t.Fatalf("the page lacks %q:\n%s", text, shown)
		}
	}
}

func TestMigration_Running(t *testing.T) {
	o := watchShop(t, shopUpgrade(model.PhaseMigrating), pricesJob(model.JobRunning))
	o.check(o.Await("Transcript"))
	o.shows("Migrating the data of shop 2.0.0", "running, 30 of 120")
	o.sees("migration", markup)

	o.check(o.Visit("Jobs"))
	o.check(o.Press("Cancel"))
	o.check(o.Await("Cancel prices?"))
	o.shows("Its attempt is killed")
}

// The daemon refuses to cancel a failed migration that its upgrade needs.
func TestMigration_Failed(t *testing.T) {
	o := watchShop(t, shopUpgrade(model.PhaseMigrating), pricesJob(model.JobFailed))
	o.check(o.Await("Transcript"))
	o.check(o.Visit("Jobs"))
	o.check(o.Await("Run again"))
	got, err := o.Value(`[...document.querySelectorAll("tbody button")].map((button) => button.innerText)`)
	if want := `["prices","Run again"]`; got != want {
		t.Errorf("the job has the buttons %s, want %s: %v", got, want, err)
	}
	o.check(o.Visit("Now"))
	o.check(o.Await("Transcript"))
	o.shows("The migration prices of shop 2.0.0 has failed")
}

func TestHeadline_AutomaticRollback(t *testing.T) {
	up := shopUpgrade(model.PhaseFailed)
	up.Back = model.BackDone
	up.Final = "rolled back to 1.0.0; cause: n1: shop is not healthy"
	o := watchShop(t, up, nil)
	o.showsOnce("The upgrade of shop to 2.0.0 failed, and was rolled back to 1.0.0.")
	o.showsOnce("n1: shop is not healthy")
}

func (o operator) showsOnce(text string) {
	o.t.Helper()
	o.check(o.Await(text))
	shown, err := o.Text()
	o.check(err)
	if n := strings.Count(shown, text); n != 1 {
		o.t.Errorf("the page shows %q %d times:\n%s", text, n, shown)
	}
}
