package host_test

import (
	"os"
	"slices"
	"testing"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
)

func (f fixture) returnTo(image string) {
	f.Helper()
	if result := hosttest.Must(f.Return(f.Context(), "app", image)); result.Failure != "" {
		f.Fatal(result.Failure)
	}
}

func TestReturn_AndItsRevert(t *testing.T) {
	t.Parallel()
	f, baseline := adopted(t)
	first, second := f.stage("1.0.1"), f.stage("1.1.0")
	f.switchTo(first)
	f.switchTo(second)
	f.wantLog("stop 1.0.1, start 1.0.1, stop 1.1.0, start 1.1.0")
	if s := f.app(); len(s.Earlier) != 2 || slices.Contains(s.Earlier, second) {
		t.Errorf("%+v", s)
	}

	_, err := f.Switch(t.Context(), "app", baseline)
	f.wantProblem(err, model.Refused, "lower than 1.1.0")
	f.returnTo(baseline)
	f.wantLog("stop 1.1.0, before-rollback 1.1.0, start 1.0.0")

	// The revert of a return leads up, and has a way back of its own.
	f.switchTo(second)
	f.wantLog("stop 1.1.0, start 1.1.0")
	f.switchTo(baseline)
	f.wantLog("stop 1.1.0, before-rollback 1.1.0, start 1.0.0")
}

func TestReturn_RefusesOtherTrees(t *testing.T) {
	t.Parallel()
	f, baseline := adopted(t)
	first, neverRun := f.stage("1.0.1"), f.stage("1.0.2")
	f.switchTo(first)
	f.switchTo(f.stage("1.1.0"))
	f.switchTo(f.stage("1.1.1"))
	app := records.Service{Root: f.root, Name: "app"}
	refuses := func(image, why string) {
		t.Helper()
		_, err := f.Return(t.Context(), "app", image)
		f.wantProblem(err, model.Refused, why)
	}

	refuses(neverRun, "does not keep")
	f.check(os.WriteFile(app.TreeDir(baseline)+"/stray", nil, 0o644))
	refuses(baseline, "/stray was added")

	signed := hosttest.Must(app.Tree(first))
	signed.Signers = []string{"a key that was replaced"}
	f.check(app.WriteTree(signed))
	refuses(first, "no longer trusted")

	f.check(f.Prune(t.Context(), "app", nil))
	refuses(first, "does not keep")
	f.wantRunning("1.1.1")
}

func TestReturn_AfterARevocation(t *testing.T) {
	t.Parallel()
	f, next := installed(t), hosttest.NewKey(t)
	hosttest.Must(f.adopt(f.build("1.0.0"), f.key.Public(), next.Public()))
	baseline, byStolen, byNext := f.app().Image, f.stage("1.0.1"), f.withKey(next).stage("1.0.2")
	for _, image := range []string{byStolen, byNext, f.withKey(next).stage("1.0.3")} {
		f.switchTo(image)
	}
	one := hosttest.KeyList(model.KeyList{}, f.key, nil, f.key, next)
	f.relay(next, one, hosttest.KeyList(one, next, []model.TrustedKey{{Name: "stolen", Key: f.key.Public()}}, next))

	for image, why := range map[string]string{baseline: "a key has been revoked", byStolen: "no longer trusted"} {
		_, err := f.Return(t.Context(), "app", image)
		f.wantProblem(err, model.Refused, why)
		_, err = f.Host.Run(t.Context(), "app", image, "check")
		f.wantProblem(err, model.Refused, why)
	}
	f.returnTo(byNext)
	f.wantRunning("1.0.2")
}
