package control

import (
	"context"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// deploys is a cluster of one host with some adopted services.
type deploys struct {
	*Service
	t       *testing.T
	cluster *soloCluster
}

func newDeploys(t *testing.T, services ...string) deploys {
	s, cluster := stagedFor(t, 1)
	s.Data = noData{}
	s.Deleted = func(context.Context) error { return nil }
	d := deploys{s, t, cluster}
	d.apply(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"})
	m := model.Member{ID: "1", Name: "n1", Version: "1.0.0", Platform: "linux/amd64", Image: sample.OldImage}
	for _, name := range services {
		m.Services = append(m.Services, model.Instance{Service: name, Version: "1.0.0", Healthy: true})
	}
	d.apply(fsm.OpMemberReport, fsm.MemberReport{Member: m})
	return d
}

func (d deploys) apply(op fsm.Op, body any) {
	d.t.Helper()
	if a, err := d.cluster.Propose(d.t.Context(), fsm.New(op, body)); err != nil || a.Err() != nil {
		d.t.Fatalf("%s: %v, %v", op, err, a.Err())
	}
}

// announce begins the staging of a service's package, or of Theseus's own.
func (d deploys) announce(name, version, by string) model.Staging {
	d.t.Helper()
	a := model.Archive{Digest: name + version, Version: version}
	if name != target.Own {
		a.Service = name
		a.Services = []model.ServiceBuild{{Name: name, Version: version}}
	} else {
		a.Images = map[string]string{"linux/amd64": sample.NewImage}
	}
	s := model.Staging{ID: "ID-" + name + version, Archive: a, Uploader: by}
	d.apply(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: s})
	return s
}

// soak takes a package that one user stages and another starts to its soak.
func (d deploys) soak(name, version, stager, starter string) {
	d.t.Helper()
	s := d.announce(name, version, stager)
	up := model.Upgrade{ID: s.ID, Archive: s.Archive, Phase: model.PhaseStaged, By: stager}
	d.apply(fsm.OpStageCommit, fsm.StageCommit{ID: s.ID, Upgrade: up})
	d.apply(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: s.ID, By: starter, Options: DefaultOptions()})
	d.apply(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: s.ID, From: model.PhaseChecking, To: model.PhaseFinished})
}

// ask sends a request, and returns its error. It fails the test if a refused request has changed a record.
func (d deploys) ask(ctx context.Context, verb, by string) (err error) {
	d.t.Helper()
	before := d.Records.Applied()
	switch verb {
	case "rollback":
		err = d.Rollback(ctx, by)
	case "complete":
		err = d.Complete(ctx, []byte(`{}`), by)
	case "unstage":
		_, err = d.Unstage(ctx, by)
	}
	if err != nil && d.Records.Applied() != before {
		d.t.Errorf("%s was refused, and has changed the records: %v", verb, err)
	}
	return err
}

func (d deploys) want(err error, refusal string) {
	d.t.Helper()
	switch {
	case refusal == "" && err != nil:
		d.t.Errorf("refused: %v", err)
	case refusal != "" && (model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), refusal)):
		d.t.Errorf("got %v, want a conflict with %q", err, refusal)
	}
}

func TestName_RequestActsOnlyOnWhatItMeans(t *testing.T) {
	one, two := []string{"git"}, []string{"git", "shop"}
	for name, c := range map[string]struct {
		adopted []string
		name    string // in the request
		implied bool
		by      string
		refusal string // VERB stands for the request
	}{
		"no name, by who has staged it":  {one, "", false, "ann", ""},
		"no name, by who has started it": {one, "", false, "bob", ""},
		"no name, by another user":       {one, "", false, "eve", "eve has neither staged nor started it; if you mean it, run `theseus system upgrade VERB git@1.4.2`"},
		"no name, with several services": {two, "", false, "ann", "several services; if you mean it, run `theseus system upgrade VERB git@1.4.2`"},
		"a digest that the client chose": {two, "sha256:git1.4.2", true, "ann", "several services"},
		"a digest that the caller chose": {two, "sha256:git1.4.2", false, "eve", ""},
		"its name":                       {two, "git", false, "eve", ""},
		"its name and version":           {two, "git@1.4.2", false, "eve", ""},
		"another version":                {two, "git@1.4.1", false, "ann", "the request is for git@1.4.1, but the cluster now has git@1.4.2"},
		"another service":                {two, "shop", false, "ann", "the upgrade of shop is not open"},
		"Theseus":                        {two, "theseus", false, "ann", "the upgrade of theseus is not open"},
	} {
		for _, verb := range []string{"rollback", "complete", "unstage"} {
			t.Run(name+"/"+verb, func(t *testing.T) {
				d := newDeploys(t, c.adopted...)
				d.soak("git", "1.4.2", "ann", "bob")
				ctx := target.With(t.Context(), c.name)
				if c.implied {
					ctx = target.Implying(t.Context(), c.name)
				}
				d.want(d.ask(ctx, verb, c.by), strings.ReplaceAll(c.refusal, "VERB", verb))
			})
		}
	}
}

func TestName_UpgradeOfTheseus(t *testing.T) {
	for name, c := range map[string]struct {
		adopted           []string
		name, by, refusal string
	}{
		"without services":     {nil, "", "eve", ""},
		"by who has staged it": {[]string{"git", "shop"}, "", "ann", ""},
		"by a pipeline":        {[]string{"git"}, "", "ci", "run `theseus system upgrade rollback theseus@1.1.0`"},
		"by its name":          {[]string{"git"}, "theseus@1.1.0", "ci", ""},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDeploys(t, c.adopted...)
			d.soak(target.Own, "1.1.0", "ann", "ann")
			d.want(d.ask(target.With(t.Context(), c.name), "rollback", c.by), c.refusal)
		})
	}
}

// A pipeline ends after its soak, when another team's upgrade has taken the place of its own.
func TestName_UpgradeInHistory(t *testing.T) {
	d := newDeploys(t, "git", "shop")
	d.soak("shop", "2.0.0", "ci", "ci")
	shop := target.With(t.Context(), "shop@2.0.0")
	d.want(d.ask(shop, "complete", "ci"), "")
	d.soak("git", "1.4.2", "ci", "ci")

	d.want(d.ask(shop, "complete", "ci"), "")
	d.want(d.ask(shop, "rollback", "ci"), "the upgrade to shop 2.0.0 was completed")
	d.want(d.ask(target.With(t.Context(), "shop@2.0.1"), "complete", "ci"), "the upgrade of shop@2.0.1 is not open")
	p, err := d.Look()
	if up := p.Default(); err != nil || up.Completed || up.Rollback != "" {
		t.Errorf("the upgrade of git: %+v, %v", up, err)
	}
}

func TestName_Upload(t *testing.T) {
	d := newDeploys(t, "git", "shop")
	d.announce("git", "1.4.2", "ann")
	d.want(d.ask(t.Context(), "unstage", "ann"), "run `theseus system upgrade unstage git@1.4.2`")
	d.want(d.ask(target.With(t.Context(), "shop"), "unstage", "ann"), "the upgrade of shop is not open")
	d.want(d.ask(target.With(t.Context(), "git"), "unstage", "ann"), "")
}

func TestName_NextVersionIsBeingStaged(t *testing.T) {
	d := newDeploys(t, "shop")
	d.soak("shop", "2.0.0", "ci", "ci")
	shop := target.With(t.Context(), "shop")
	d.want(d.ask(shop, "complete", "ci"), "")
	d.announce("shop", "2.0.1", "ci")
	if err := d.ask(shop, "complete", "ci"); model.KindOf(err) != model.NotFound || !strings.Contains(err.Error(), "2.0.1 is being staged") {
		t.Errorf("got %v", err)
	}
}
