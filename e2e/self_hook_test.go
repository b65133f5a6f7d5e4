package e2e

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// withHooks returns a plan change that installs hooks which append a line to a file and then run text. It sets
// hook and file to their paths when the cluster is created.
func withHooks(hook, file *string, text string) func(*lab.Plan) {
	return func(p *lab.Plan) {
		*hook, *file = filepath.Join(p.Dir, "hook"), filepath.Join(p.Dir, "hooks")
		p.Prepare = func(m *lab.Member) error {
			m.Args = append(m.Args, "--drain-hook", *hook, "--post-hook", *hook)
			line := `echo "$THESEUS_MEMBER $THESEUS_HOOK $THESEUS_FROM $THESEUS_TO" >>` + *file
			return os.WriteFile(*hook, []byte("#!/bin/sh\n"+line+"\n"+text+"\n"), 0o755)
		}
	}
}

func toldHooks(t *testing.T, file string) []string {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSuffix(string(raw), "\n"), "\n")
}

// hangUp periodically sends SIGHUP to the cluster's processes until stop is called.
func hangUp(t *testing.T, c *lab.Cluster) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var done sync.WaitGroup
	done.Go(func() {
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		for sent := 0; ctx.Err() == nil; sent++ {
			<-tick.C
			m := c.Members[sent%len(c.Members)]
			m.Signal(syscall.SIGHUP) // fails while the member restarts
			all, _ := m.Processes()
			for _, p := range all {
				if !p.Serves() {
					p.Signal(syscall.SIGHUP)
				}
			}
		}
	})
	return func() { cancel(); done.Wait() }
}

// Only one member is out of service at a time. Neither SIGHUP nor a closed log pipe affects the upgrade.
func TestHooks_RunAroundEachTurn(t *testing.T) {
	t.Parallel()
	client := buildGeneratedClient(t)
	var hook, file string
	c := newCluster(t, func(p *lab.Plan) {
		withHooks(&hook, &file, `[ $THESEUS_HOOK = drain ] || sleep 1`)(p)
		prepare := p.Prepare
		p.Prepare = func(m *lab.Member) error {
			if m.Name == "n2" {
				m.Under = []string{"sh", "-c", `"$0" "$@" 2>&1 | head -n 1`}
			}
			return prepare(m)
		}
	})
	before := must[lab.Snapshot](t)(c.Look(testContext(t)))

	stop := hangUp(t, c)
	end := upgradedByGenerated(t, c, v110, client)
	stop()

	if end.Status != "finished" || !end.Completed {
		t.Fatalf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v110, samePID)
	var want []string
	for _, name := range turns(end.Transcript) {
		want = append(want, name+" drain 1.0.0 1.1.0", name+" post 1.0.0 1.1.0")
	}
	if diff := cmp.Diff(want, toldHooks(t, file)); diff != "" || len(want) != 6 {
		t.Errorf("hook input: %s", diff)
	}
}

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
