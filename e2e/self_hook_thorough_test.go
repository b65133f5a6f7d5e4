//go:build thorough

package e2e

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

func TestHooks_DrainFailure(t *testing.T) {
	t.Parallel()
	var hook, file string
	c := newCluster(t, withHooks(&hook, &file, `[ $THESEUS_HOOK = post ] || [ $THESEUS_MEMBER != $(cat $0.fails) ] || { echo the balancer says no >&2; exit 3; }`))
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	m := followers(t, c)[0]
	check(t, os.WriteFile(hook+".fails", []byte(m.Name), 0o644))
	check(t, c.Staged(ctx, m, archive(t, v110)))

	check(t, os.Rename(hook, hook+".away"))
	a := must[lab.Answer](t)(c.Do(ctx, m, lab.Text("POST", lab.RunPath, "", quick)))
	refused(t, a, http.StatusConflict, "drain hook: "+hook+": there is no such file", "post hook: "+hook, m.Name)
	check(t, os.Rename(hook+".away", hook))

	check(t, c.Run(ctx, m, quick))
	end := followed(t, c)

	reason := "drain hook " + hook + ": exit status 3: the balancer says no"
	if end.Status != string(model.PhaseFailed) || !strings.Contains(end.Final, m.Name+": "+reason) {
		t.Errorf("upgrade ended as %s: %s", end.Status, end.Final)
	}
	after := must[lab.Snapshot](t)(c.Look(ctx))
	if diff := cmp.Diff(before.Members[m.Name], after.Members[m.Name]); diff != "" {
		t.Errorf("%s has changed: %s", m.Name, diff)
	}
	var there []string
	for _, line := range toldHooks(t, file) {
		if strings.HasPrefix(line, m.Name+" ") {
			there = append(there, strings.Fields(line)[1])
		}
	}
	if diff := cmp.Diff([]string{"drain", "post", "drain", "post", "drain", "post"}, there); diff != "" {
		t.Errorf("the hooks of %s: %s", m.Name, diff)
	}
}
