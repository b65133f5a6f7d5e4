package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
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
	end := upgraded(t, c, v110, `{"probation":"1s","ignore":["issues"]}`) // n2 reports its lost log
	stop()

	if end.Status != "finished" || !end.Completed {
		t.Fatalf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v110, samePID)
	checkAPIDescription(t, c)
	var want []string
	for _, name := range turns(end.Transcript) {
		want = append(want, name+" drain 1.0.0 1.1.0", name+" post 1.0.0 1.1.0")
	}
	if diff := cmp.Diff(want, toldHooks(t, file)); diff != "" || len(want) != 6 {
		t.Errorf("hook input: %s", diff)
	}
}
