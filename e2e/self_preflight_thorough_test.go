//go:build thorough

package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// A package may allow upgrades from a release line that the version rules forbid, starting at a minimum
// version.
func TestUpgrade_PackageMayAllowSkippingVersion(t *testing.T) {
	t.Parallel()
	c := newCluster(t, single)
	ctx := testContext(t)
	m := c.Members[0]
	before := must[lab.Snapshot](t)(c.Look(ctx))
	a := must[lab.Answer](t)(c.Stage(ctx, m, packageWithManifest(t, v120, "")))
	refused(t, a, http.StatusUnprocessableEntity, "n1: 1.0.0 → 1.2.0 skips a minor version: upgrade to 1.1.x first")
	a = must[lab.Answer](t)(c.Stage(ctx, m, packageWithManifest(t, v120, "reachable: {from: 1.0.7, skips: [1.0]}\n")))
	refused(t, a, http.StatusUnprocessableEntity, "n1: ", "1.0.7")

	check(t, c.Staged(ctx, m, packageWithManifest(t, v120, "reachable: {skips: [1.0]}\n")))
	check(t, c.Run(ctx, m, quick))
	end := followed(t, c)

	if end.Status != "finished" || !end.Completed || !strings.Contains(strings.Join(end.Transcript, "\n"), "backup") {
		t.Errorf("upgrade ended as %+v", end)
	}
	runs(t, c, before, v120, samePID)
	check(t, m.Stop(ctx))
	check(t, m.Start()) // it now starts on a version that the rules would otherwise forbid
	check(t, m.AwaitReady(ctx))
}

// One report lists all of a package's requirements that the cluster's data violates. Once they are met, the
// upgrade runs.
func TestCheck_PackageRequirements(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	m := c.Members[0]
	check(t, c.Staged(ctx, m, packageWithManifest(t, v110, "requires:\n  memory: 4000TiB\n")))
	if diff := cmp.Diff([]string{"n1 memory hard", "n2 memory hard", "n3 memory hard"}, blockingFindings(t, checkReport(ctx, t, c, "POST"))); diff != "" {
		t.Error(diff)
	}
	a := must[lab.Answer](t)(c.Unstage(ctx, m))
	if a.Status != http.StatusOK {
		t.Fatalf("unstage: %d %s", a.Status, a.Body)
	}
	check(t, c.Staged(ctx, m, packageWithManifest(t, v110, `requires:
  backup: 24h
  companions: {mke: ">= 3.4, < 3.6"}
  settings: {content-trust: "off"}
`)))
	set := func(profile, param, value string) {
		t.Helper()
		must[string](t)(c.CLI(ctx, m, "profiles", "set", profile, "param", param, "to", value))
	}

	missing := blockingFindings(t, checkReport(ctx, t, c, "POST"))
	check(t, c.CreateProfile(ctx, m, model.CompanionsProfile))
	check(t, c.CreateProfile(ctx, m, model.SettingsProfile))
	set(model.CompanionsProfile, "mke", "3.7.1")
	set(model.SettingsProfile, "content-trust", "on")
	wrong := blockingFindings(t, checkReport(ctx, t, c, "POST"))

	want := []string{" backup soft", " companion soft", " setting soft"}
	if diff := cmp.Diff([][]string{want, want}, [][]string{missing, wrong}); diff != "" {
		t.Error(diff)
	}
	refused(t, must[lab.Answer](t)(c.Do(ctx, m, lab.Text("POST", lab.RunPath, "", quick))), http.StatusConflict,
		"theseus backup create", "mke", "content-trust", "--ignore companion")
	set(model.CompanionsProfile, "mke", "3.5.2")
	set(model.SettingsProfile, "content-trust", "off")
	must[string](t)(c.CLI(ctx, m, "backup", "create"))
	if r := checkReport(ctx, t, c, "POST"); !r.OK {
		t.Errorf("report after the fixes: %+v", r)
	}
	check(t, c.Run(ctx, m, quick))
	if end := followed(t, c); end.Status != "finished" || !end.Completed {
		t.Errorf("upgrade ended as %+v", end)
	}
}
